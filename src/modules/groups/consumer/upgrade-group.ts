import type { MetadataImage } from '../../../broker/cluster/metadata/metadata-image.ts';
import type { ClassicGroup } from '../classic/classic-group.ts';
import type { GroupMember } from '../classic/group-member.ts';
import {
  type ClassicPartitions,
  CONSUMER_PROTOCOL_TYPE,
  readAssignment,
  readSubscription,
} from '../consumer-subscription.ts';
import type { GroupConfig } from '../group-config.ts';
import { classicProfile } from './classic-profile.ts';
import { type AssignedTopic, type ConsumerState, emptyConsumerState, type Grants } from './consumer-state.ts';
import { profileBytes } from './group-draft.ts';
import { GROUP_PROFILE_BYTES_MAX } from './membership.ts';
import { grant, partitionsOf } from './reconcile.ts';

/** Some clients put user data into the assignments of these assignors, but none depends on it. */
const PLAIN_ASSIGNORS = new Set(['range', 'roundrobin', 'sticky', 'cooperative-sticky']);

/**
 * The KIP-848 form of a classic group, or the reason why it has none. The generation becomes the epoch, and each member
 * keeps what it may be consuming.
 */
export function upgradeGroup(group: ClassicGroup, image: MetadataImage, config: GroupConfig): ConsumerState | string {
  const { header, members } = emptyConsumerState(group.generation);
  const classic = group.members();
  if (classic.length === 0) return { header, members };
  if (config.migrationPolicy !== 'bidirectional' && config.migrationPolicy !== 'upgrade') {
    return `group.consumer.migration.policy is ${config.migrationPolicy}`;
  }
  if (group.protocolType !== CONSUMER_PROTOCOL_TYPE) return `their protocol type is ${group.protocolType}`;
  if (classic.length >= config.consumerMembersMax) return 'they fill group.consumer.max.size';
  const claims = new Claims(image, header.epoch);
  const parsed = [];
  for (const member of classic) {
    const { name, metadata } = protocolOf(member, group.protocolName);
    const subscription = readSubscription(metadata);
    const assignment = readAssignment(member.assignment);
    if (subscription === undefined || assignment === undefined) return 'their metadata is not that of consumers';
    if (assignment.hasUserData && !PLAIN_ASSIGNORS.has(name)) return `their assignor ${name} relies on user data`;
    const { grants: assigned, isContested } = claims.take(member.memberId, assignment.partitions);
    if (isContested) return `their assignor ${name} gives a partition to several members`;
    parsed.push({ member, subscription, assigned });
  }
  let sizeBytes = 0;
  for (const { member, subscription, assigned } of parsed) {
    const { memberId } = member;
    // A cooperative consumer may still be revoking what it owned when it last joined.
    const { grants: revoking } = claims.take(memberId, subscription.ownedPartitions);
    // It may not know its member id yet, and would then join a second time.
    if (member.awaitingJoin !== undefined && assigned.size === 0 && revoking.size === 0) continue;
    const profile = classicProfile(member, subscription);
    const current = { epoch: header.epoch, previousEpoch: header.epoch, assigned, revoking };
    members.set(memberId, { memberId, profile, target: partitionsOf(assigned), current });
    sizeBytes += profileBytes(memberId, profile);
  }
  if (sizeBytes > GROUP_PROFILE_BYTES_MAX / 2) return 'their subscriptions are too large';
  // The classic group may have been rebalancing, so it always gets new targets.
  const lists = { topics: claims.topics, metadataIndex: image.appliedIndex };
  return { header: { ...header, ...lists, epoch: header.epoch + 1 }, members };
}

function protocolOf({ protocols }: GroupMember, selected: string | undefined): GroupMember['protocols'][number] {
  return protocols.find(({ name }) => name === selected) ?? protocols[0]!;
}

/** Gives each existing partition to the first member that names it. */
class Claims {
  readonly topics = new Map<string, AssignedTopic>();
  readonly #image: MetadataImage;
  readonly #epoch: number;
  readonly #owners = new Map<string, string>();

  constructor(image: MetadataImage, epoch: number) {
    this.#image = image;
    this.#epoch = epoch;
  }

  take(memberId: string, named: ClassicPartitions): { grants: Grants; isContested: boolean } {
    const grants = new Map<string, Map<number, number>>();
    let isContested = false;
    for (const { topic: name, partitions } of named) {
      const topic = this.#image.topics.get(name);
      if (topic === undefined) continue;
      this.topics.set(topic.topicId, { name, partitionCount: topic.partitions.length });
      for (const partition of partitions) {
        const owner = this.#owners.get(`${partition} ${name}`);
        isContested ||= (owner ?? memberId) !== memberId;
        if (owner !== undefined || topic.partitions[partition] === undefined) continue;
        this.#owners.set(`${partition} ${name}`, memberId);
        grant(grants, topic.topicId, partition, this.#epoch);
      }
    }
    return { grants, isContested };
  }
}
