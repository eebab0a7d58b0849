/** The stored form of a {@link ConsumerChange}, in commands and in checkpoints. */
import {
  array,
  bool,
  bytes,
  type Decoded,
  type Encodable,
  type Fields,
  int32,
  int64,
  nullableStruct,
  string,
  uuid,
} from '../../../kafka-protocol/schema.ts';
import { type ConsumerChange, type Grants, type MemberProfile, NO_PARTITIONS } from './consumer-state.ts';

const NULLABLE = { nullable: '0+' } as const;
const grants = array('0+', { topicId: uuid('0+'), partitions: array('0+', 'int32'), epochs: array('0+', 'int32') });

export const consumerChangeFields = {
  isWhole: bool('0+'),
  revision: int64('0+'),
  epoch: int32('0+'),
  assignmentEpoch: int32('0+'),
  assignor: string('0+'),
  metadataIndex: int64('0+'),
  topics: array('0+', { topicId: uuid('0+'), name: string('0+'), partitionCount: int32('0+') }, NULLABLE),
  matches: array('0+', { key: bytes('0+'), names: array('0+', 'string') }, NULLABLE),
  removed: array('0+', 'string'),
  members: array('0+', {
    memberId: string('0+'),
    profile: nullableStruct('0+', {
      instanceId: string('0+', NULLABLE),
      rackId: string('0+', NULLABLE),
      clientId: string('0+'),
      clientHost: string('0+'),
      // Unlike the strings of a request, a principal from a certificate or a token has no length limit.
      principal: bytes('0+'),
      rebalanceTimeoutMs: int32('0+'),
      topicNames: array('0+', 'string'),
      regex: string('0+'),
      assignor: string('0+', NULLABLE),
      classic: nullableStruct('0+', {
        sessionTimeoutMs: int32('0+'),
        protocols: array('0+', { name: string('0+'), metadata: bytes('0+') }),
      }),
    }),
    target: array('0+', { topicId: uuid('0+'), partitions: array('0+', 'int32') }, NULLABLE),
    current: nullableStruct('0+', {
      epoch: int32('0+'),
      previousEpoch: int32('0+'),
      assigned: grants,
      revoking: grants,
    }),
  }),
} satisfies Fields;

type Stored = Decoded<typeof consumerChangeFields>;
type StoredMember = Stored['members'][number];
type StoredGrants = NonNullable<StoredMember['current']>['assigned'];

export function toStoredChange(change: ConsumerChange): Encodable<typeof consumerChangeFields> {
  const { topics, matches, members } = change;
  return {
    ...change,
    topics: topics && Array.from(topics, ([topicId, topic]) => ({ topicId, ...topic })),
    matches: matches && Array.from(matches, ([key, names]) => ({ key: Buffer.from(key), names })),
    members: members.map(({ memberId, profile, target, current }) => ({
      memberId,
      profile: profile && { ...profile, principal: Buffer.from(profile.principal) },
      target: target && Array.from(target, ([topicId, partitions]) => ({ topicId, partitions })),
      current: current && { ...current, assigned: toStored(current.assigned), revoking: toStored(current.revoking) },
    })),
  };
}

export function fromStoredChange(stored: Stored): ConsumerChange {
  const { topics, matches, members } = stored;
  return {
    ...stored,
    topics: topics && new Map(topics.map(({ topicId, ...topic }) => [topicId, topic])),
    matches: matches && new Map(matches.map(({ key, names }) => [textOf(key), names])),
    members: members.map(({ memberId, profile, target, current }) => ({
      memberId,
      profile: profile && ownProfile(profile),
      target: target && new Map(target.map(({ topicId, partitions }) => [topicId, partitions])),
      current: current && { ...current, assigned: grantsOf(current.assigned), revoking: grantsOf(current.revoking) },
    })),
  };
}

function toStored(granted: Grants): StoredGrants {
  return Array.from(granted, ([topicId, epochs]) => ({
    topicId,
    partitions: [...epochs.keys()],
    epochs: [...epochs.values()],
  }));
}

function grantsOf(stored: StoredGrants): Grants {
  if (stored.length === 0) return NO_PARTITIONS;
  const granted = new Map<string, Map<number, number>>();
  for (const { topicId, partitions, epochs } of stored) {
    const byPartition = new Map<number, number>();
    for (let at = 0; at < partitions.length; at++) byPartition.set(partitions[at]!, epochs[at]!);
    granted.set(topicId, byPartition);
  }
  return granted;
}

/** Copies the decoded bytes, which are views of the entry. */
function ownProfile({ principal, classic, ...profile }: NonNullable<StoredMember['profile']>): MemberProfile {
  const protocols = classic?.protocols.map(({ name, metadata }) => ({ name, metadata: Uint8Array.from(metadata) }));
  return { ...profile, principal: textOf(principal), classic: classic && { ...classic, protocols: protocols! } };
}

function textOf(utf8: Uint8Array): string {
  return Buffer.from(utf8.buffer, utf8.byteOffset, utf8.length).toString();
}
