import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Member } from '../../raft/core/types.ts';
import { METADATA_GROUP_ID as groupId, logIndex, term } from '../../std/brands.ts';
import { eraOf } from '../../std/term-era.ts';
import { Hosts } from '../cluster/placement/hosts.ts';
import { planGroup } from './plan-group.ts';
import { NO_EXTENT } from './replica-extent.ts';
import type { SurveyedReplica } from './replica-survey.ts';

const ERA = 2;

/** A log is a list of terms. Each term's leader continues a prefix of the log of an earlier one. */
const leadersLogs = fc.array(fc.tuple(fc.nat(), fc.nat(), fc.nat(3)), { maxLength: 4 }).map((terms) => {
  const logs = [[1, 1]];
  for (const [choice, kept, added] of terms) {
    const earlier = logs[choice % logs.length]!;
    logs.push([...earlier.slice(0, 1 + (kept % earlier.length)), ...Array(1 + added).fill(logs.length + 1)]);
  }
  return logs;
});

const replica = fc.record({
  fate: fc.constantFrom('intact', 'intact', 'corrupt', 'lost', 'stateLost', 'voteForgotten'),
  leader: fc.nat(),
  lag: fc.nat(3),
  commitLag: fc.nat(3),
  host: fc.option(fc.constant('shared'), { freq: 2 }),
});

/** Each replica has a prefix of one leader's log, and has committed only entries of the log that prevailed. */
const group = fc
  .tuple(leadersLogs, fc.nat(), fc.array(replica, { minLength: 1, maxLength: 5 }))
  .map(([logs, winner, all]) =>
    all.map(({ fate, leader, lag, commitLag, host }, at) => {
      const whole = logs[leader % logs.length]!;
      const log = whole.slice(0, Math.max(1, whole.length - lag));
      const agreed = log.filter((each, index) => each === logs[winner % logs.length]![index]).length;
      const member = { replicaId: at + 1, brokerId: at + 1, storeId: `directory-${at + 1}` } as Member;
      return { fate, log, commit: Math.max(1, agreed - commitLag), member, host, term: term(whole.at(-1)! + lag) };
    }),
  );
type Replicas = typeof group extends fc.Arbitrary<infer Value> ? Value : never;

function plan(replicas: Replicas, silent?: Member) {
  const members = replicas.map(({ member }) => member);
  const present = replicas.filter(({ fate, member }) => fate !== 'lost' && member !== silent);
  const reports = present.map(({ fate, log, commit, member, term: current }): SurveyedReplica => {
    if (fate === 'stateLost' || fate === 'voteForgotten')
      return { ...NO_EXTENT, groupId, kind: fate, member, term: current };
    const survivor = {
      ...member,
      isIntact: fate === 'intact',
      term: current,
      commitIndex: logIndex(commit),
      lastIndex: logIndex(log.length),
      terms: log.map((each, at) => ({ firstIndex: logIndex(at + 1), term: term(each) })).slice(commit - 1),
      memberships: [{ voters: members, votersOutgoing: [], learners: [] }],
    };
    return { ...NO_EXTENT, groupId, kind: 'survivor', survivor };
  });
  const hosts = new Hosts(replicas.map(({ member, host }) => ({ ...member, brokerHost: host })));
  return planGroup(
    { groupId, members, expected: [], era: ERA, hosts, hasAllMembers: true },
    {
      stores: new Map(present.map(({ member }) => [member.storeId, { metadataIndex: 0 }])),
      replicas: new Map([[groupId, reports]]),
    },
    (storeId) => replicas.some(({ fate, member }) => fate === 'lost' && member.storeId === storeId),
  );
}

const check = (holds: (replicas: Replicas) => void) => fc.assert(fc.property(group, holds), { numRuns: 500 });
const survivorsOf = (replicas: Replicas) => replicas.filter(({ fate }) => fate === 'intact' || fate === 'corrupt');
const intactShare = (replicas: Replicas) => replicas.filter(({ fate }) => fate === 'intact').length / replicas.length;

function appointed(replicas: Replicas) {
  const { appointment, isComplete } = plan(replicas);
  fc.pre(appointment !== undefined);
  return { ...appointment, isComplete, leader: replicas[appointment.survivor.replicaId - 1]! };
}

test('an intact majority elects its leader, and a group starts empty only if no log is left', () =>
  check((replicas) => {
    const withoutMajority = survivorsOf(replicas).length > 0 ? 'continue' : 'empty';
    expect(plan(replicas).action).toBe(intactShare(replicas) > 0.5 ? 'elect' : withoutMajority);
  }));

test('nothing is decided while a replica that is not lost is silent', () =>
  check((replicas) => {
    const { fate, member } = replicas[0]!;
    fc.pre(fate !== 'lost');
    expect(plan(replicas, member)).toMatchObject({ action: 'blocked', waitsFor: [1], appointment: undefined });
  }));

test('the appointed leader has the newest of the logs that contain every committed entry', () =>
  check((replicas) => {
    const { leader } = appointed(replicas);
    const survivors = survivorsOf(replicas);
    const eligible = survivors.filter(({ log }) =>
      survivors.every((other) => other.log.slice(0, other.commit).every((each, at) => log[at] === each)),
    );
    expect(eligible).toContain(leader);
    for (const { log } of eligible)
      expect(leader.log.at(-1)! - log.at(-1)! || leader.log.length - log.length).toBeGreaterThanOrEqual(0);
    expect(plan(replicas.toReversed()).broker).toBe(leader.member.brokerId);
  }));

test('its term is new, and starts an era unless every quorum included an intact replica', () =>
  check((replicas) => {
    const { term, isComplete } = appointed(replicas);
    const known = replicas.filter(({ fate }) => fate !== 'lost' && fate !== 'voteForgotten');
    expect(term).toBeGreaterThan(Math.max(...known.map((each) => each.term)));
    expect([isComplete, eraOf(term)]).toEqual(intactShare(replicas) === 0.5 ? [true, 0] : [false, ERA + 1]);
  }));

test('only intact replicas on other hosts vote beside it, and one that forgot its vote is left out', () =>
  check((replicas) => {
    const { leader, membership } = appointed(replicas);
    const voters = membership.voters.map(({ replicaId }) => replicas[replicaId - 1]!);
    expect(voters).toContain(leader);
    expect(voters.filter((each) => each !== leader && each.fate !== 'intact')).toEqual([]);
    expect(voters.filter(({ host }) => host !== null).length).toBeLessThanOrEqual(1);
    const members = [...membership.voters, ...membership.learners].sort((a, b) => a.replicaId - b.replicaId);
    expect(members).toEqual(
      replicas.flatMap(({ fate, member }) => (fate === 'lost' || fate === 'voteForgotten' ? [] : member)),
    );
  }));
