/** Collects the state of leaderless groups from all brokers, and appoints the chosen leaders. */
import type { Membership } from '../../raft/core/types.ts';
import type { RaftGroups, RecoverableGroups, ReplicaReport, SeenSurvivor } from '../../raft/raft-group.ts';
import type { BrokerId, GroupId, Term } from '../../std/brands.ts';
import { groupBy } from '../../std/group-by.ts';
import { definePeerService, emptyJson, json } from '../calls/peer-service.ts';
import { MetadataStateMachine } from '../cluster/metadata/metadata-state-machine.ts';
import { PartitionStateMachine } from '../partition/partition-state-machine.ts';

export const SURVEY = definePeerService({
  name: 'recovery.survey',
  request: json<{ groupIds: readonly GroupId[] }>(),
  response: json<SurveyAnswer>(),
});
export const APPOINT = definePeerService({
  name: 'recovery.appoint',
  request: json<readonly LeaderAppointment[]>(),
  response: emptyJson,
});

const TIMEOUT_MS = 5_000;

interface ReplicaExtent {
  readonly endOffset: number | null;
  readonly stableOffset: number | null;
  readonly lastWriteMs: number | null;
}

export type SurveyedReplica = ReplicaReport & ReplicaExtent & { readonly groupId: GroupId };

export interface Survey {
  /** The data directories that responded. */
  readonly storeIds: ReadonlySet<string>;
  readonly replicas: ReadonlyMap<GroupId, readonly SurveyedReplica[]>;
}

export interface LeaderAppointment {
  readonly groupId: GroupId;
  readonly survivor: SeenSurvivor & { readonly brokerId: BrokerId };
  readonly term: Term;
  readonly membership: Membership;
  /** Applied before the new leader decides anything. Base64. */
  readonly commands: readonly string[];
}

interface SurveyAnswer {
  readonly storeId: string;
  readonly replicas: readonly SurveyedReplica[];
}

type Groups = RecoverableGroups & Pick<RaftGroups, 'get' | 'request' | 'serve'>;

export class ReplicaSurvey {
  readonly #raft: Groups;

  constructor(raft: Groups) {
    this.#raft = raft;
    SURVEY.serve(raft, ({ groupIds }) => this.#answer(groupIds));
    APPOINT.serve(raft, async (appointments) => {
      await Promise.all(appointments.map((each) => this.#appointHere(each)));
      return {};
    });
  }

  /** Brokers of older versions do not respond. */
  async take(groupIds: readonly GroupId[]): Promise<Survey> {
    const asked = await Promise.allSettled(
      this.#raft.linkedBrokers().map((broker) => SURVEY.call(this.#raft, broker, { groupIds }, TIMEOUT_MS)),
    );
    const answers = asked.flatMap((each) => (each.status === 'fulfilled' ? each.value : []));
    answers.push(this.#answer(groupIds));
    return {
      storeIds: new Set(answers.map(({ storeId }) => storeId)),
      replicas: groupBy(
        answers.flatMap(({ replicas }) => replicas),
        ({ groupId }) => groupId,
      ),
    };
  }

  /** The next survey shows which appointments took effect. */
  async appoint(appointments: readonly LeaderAppointment[]): Promise<void> {
    const byBroker = groupBy(appointments, ({ survivor }): BrokerId => survivor.brokerId);
    await Promise.allSettled(
      Array.from(byBroker, ([broker, own]) => APPOINT.call(this.#raft, broker, own, TIMEOUT_MS)),
    );
  }

  #answer(groupIds: readonly GroupId[]): SurveyAnswer {
    const replicas = groupIds.flatMap((groupId): SurveyedReplica[] => {
      const report = this.#raft.reportReplica(groupId);
      return report === undefined ? [] : [{ ...report, groupId, ...this.#extentOf(groupId, report) }];
    });
    return { storeId: this.#raft.storeId, replicas };
  }

  #extentOf(groupId: GroupId, { kind }: ReplicaReport): ReplicaExtent {
    const stateMachine = kind === 'survivor' ? this.#raft.get(groupId)?.stateMachine : undefined;
    if (stateMachine instanceof PartitionStateMachine) {
      const { log, lastStableOffset, timeMs } = stateMachine;
      return { endOffset: log.endOffset, stableOffset: lastStableOffset, lastWriteMs: timeMs > 0 ? timeMs : null };
    }
    const timeMs = stateMachine instanceof MetadataStateMachine ? stateMachine.image.clusterTimeMs : undefined;
    return { endOffset: null, stableOffset: null, lastWriteMs: timeMs ?? null };
  }

  #appointHere({ groupId, survivor, term, membership, commands }: LeaderAppointment): Promise<boolean> {
    const payloads = commands.map((command) => Buffer.from(command, 'base64'));
    return this.#raft.appointLeader(groupId, survivor, { term, membership, commands: payloads });
  }
}
