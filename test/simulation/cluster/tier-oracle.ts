/**
 * Checks tiered storage. While a replica may reference an extent, its object must exist and match the log. At the end,
 * every other object must be one that a recovery point needs.
 */

import type { MetadataStateMachine } from '../../../src/broker/cluster/metadata/metadata-state-machine.ts';
import { PartitionStateMachine } from '../../../src/broker/partition/partition-state-machine.ts';
import { TierState } from '../../../src/broker/partition/tier/tier-state.ts';
import {
  type ExtentList,
  parseTieredKey,
  TIER,
  type TierEntry,
  type TieredExtent,
  tieredFolder,
  tieredKey,
} from '../../../src/broker/partition/tier/tiered-extent.ts';
import { tieredTopicOf } from '../../../src/modules/bucket/backup-keys.ts';
import { decodeTieredList } from '../../../src/modules/tier/tiered-list.ts';
import { crc32c } from '../../../src/std/crc32c.ts';
import { eraOf } from '../../../src/std/term-era.ts';
import { Violation } from '../raft-oracle.ts';
import type { SimulatedBucket } from '../simulated-object-store.ts';
import type { AppliedBatches } from './applied-batches.ts';
import type { BackupOracle } from './backup-oracle.ts';
import type { Coverage } from './coverage.ts';
import type { SimulatedNode } from './simulated-node.ts';

type Image = MetadataStateMachine['image'];

export class TierOracle {
  readonly #bucket: SimulatedBucket;
  readonly #applied: AppliedBatches;
  /** By group, from the first replica to apply each entry. */
  readonly #states = new Map<number, TierState>();
  /** Nonces of the extents already compared. Objects are immutable. */
  readonly #compared = new Set<string>();
  /** The extents of each list, by its nonce. */
  readonly #lists = new Map<string, readonly TieredExtent[]>();
  /** The keys of the tiered objects in the bucket, by nonce. */
  readonly #keys = new Map<string, string>();
  /** The entries whose objects were found. It starts again whenever a tiered object is removed. */
  #found = new WeakSet<TierEntry>();
  #seenChanges = 0;
  #dropped = 0;
  #released = 0;

  constructor(bucket: SimulatedBucket, applied: AppliedBatches) {
    this.#bucket = bucket;
    this.#applied = applied;
  }

  /** A replica is the first to have applied an entry. */
  didApply(groupId: number, state: TierState): void {
    const before = this.#states.get(groupId) ?? TierState.NONE;
    if (state === before) return;
    this.#states.set(groupId, state);
    for (const entry of state.extents) if (entry.isList && !this.#lists.has(entry.nonce)) this.#learnList(entry);
    this.#dropped += Math.max(0, state.dropped.length - before.dropped.length);
    if (state.releasedOffset > before.releasedOffset) this.#released++;
  }

  /** Throws a {@link Violation} if something is missing in the bucket. */
  look(image: Image | undefined): void {
    if (image === undefined) return;
    this.#followBucket();
    for (const { name, topicId, partitions } of image.topics.values()) {
      for (const { partition, groupId } of partitions) {
        const entries = this.#states.get(groupId)?.extents.filter((entry) => !this.#found.has(entry)) ?? [];
        for (const entry of entries) this.#found.add(entry);
        for (const extent of this.#withListed(entries)) {
          const key = this.#keys.get(extent.nonce);
          const who = `${name}-${partition} from ${extent.base} to ${extent.next}`;
          if (key?.endsWith(tieredKey({ topicId, partition }, extent)) !== true) {
            throw new Violation(`${who} is tiered, but its object is missing`);
          }
          if (!extent.isList && !this.#compared.has(extent.nonce))
            this.#compare(who, groupId, extent, this.#bucket.contentOf(key)!);
        }
      }
    }
  }

  /** Describes how the bucket differs from its expected final state, if it does. */
  missing(image: Image, nodes: readonly SimulatedNode[], backup: BackupOracle): string | undefined {
    const needed = backup.tieredObjects();
    // A leader cannot tell orphans from a rolled-back history, so it keeps them until there are newer recovery points.
    const waiting = new Map<string, { readonly from: number; readonly to: number }>();
    for (const { name, topicId, partitions, configs } of image.topics.values()) {
      for (const { partition, groupId } of partitions) {
        const state = this.#states.get(groupId) ?? TierState.NONE;
        const leader = nodes.map(({ driver }) => driver?.get(groupId)).find((group) => group?.isReady === true);
        const row = backup.oldestRowOf({ topicId, partition });
        // A row from before a recovery frees nothing, because its index and term cannot be compared.
        const oldest = row !== undefined && eraOf(row.term) === eraOf(leader?.currentTerm ?? 0) ? row : undefined;
        for (const { nonce, index, whole } of state.dropped) {
          const nonces = whole ? this.#withListed([whole]).map((each) => each.nonce) : [nonce];
          const isOver = !nonces.some((each) => needed.has(each)) && (oldest?.index ?? 0) >= index;
          if (isOver) return `${name}-${partition} has a dropped object that no point needs: ${nonce}`;
          for (const each of nonces) needed.add(each);
        }
        for (const { nonce } of this.#withListed(state.extents)) needed.add(nonce);
        waiting.set(tieredFolder({ topicId, partition }), { from: oldest?.term ?? 0, to: leader?.currentTerm ?? 0 });
        if (configs.get('remote.storage.enable') !== 'true') continue;
        if (!(leader?.stateMachine instanceof PartitionStateMachine)) return `${name}-${partition} has no leader`;
        const { segments, startOffset, endOffset } = leader.stateMachine.log;
        // With no local retention, an idle active segment is tiered too.
        const isAll = configs.get('local.retention.bytes') === '0';
        const closedEnd = isAll ? endOffset : (segments.at(-1)?.baseOffset ?? startOffset);
        const end = state.endOffset ?? startOffset;
        if (closedEnd > end) return `${name}-${partition} is in the bucket up to ${end} of ${closedEnd}`;
      }
    }
    // Objects of deleted topics wait for new recovery points, which an idle cluster does not create.
    const topicIds = new Set([...image.topics.values()].map(({ topicId }) => topicId));
    const lost = this.#bucket.keys().find((key) => {
      const name = key.slice(key.indexOf(`/${TIER}`) + 1);
      const topicId = tieredTopicOf(name);
      if (topicId === undefined || !topicIds.has(topicId) || needed.has(nonceOf(key))) return false;
      const terms = waiting.get(name.replace(/(lists\/)?[^/]+$/, ''));
      const term = parseTieredKey(key)?.term;
      return terms === undefined || term === undefined || term < terms.from || term >= terms.to;
    });
    return lost === undefined ? undefined : `nobody needs ${lost}`;
  }

  addCoverage(coverage: Coverage): void {
    Object.assign(coverage, {
      'tier.extents': this.#compared.size,
      'tier.lists': this.#lists.size,
      'tier.dropped': this.#dropped,
      'tier.released': this.#released,
    });
  }

  #followBucket(): void {
    const changed = this.#bucket.changedKeys.slice(this.#seenChanges);
    this.#seenChanges += changed.length;
    for (const key of changed.filter((each) => each.includes(`/${TIER}`))) {
      if (this.#bucket.contentOf(key) !== undefined) this.#keys.set(nonceOf(key), key);
      else if (this.#keys.delete(nonceOf(key))) this.#found = new WeakSet();
    }
  }

  #learnList(list: ExtentList): void {
    this.#followBucket();
    const key = this.#keys.get(list.nonce);
    // `look` reports a missing list, unless its topic is deleted.
    if (key === undefined) return;
    const extents = decodeTieredList(this.#bucket.contentOf(key)!, list);
    if (extents?.[0]?.base !== list.base || extents.at(-1)!.next !== list.next) {
      throw new Violation(`${key} has other extents than its state says`);
    }
    this.#lists.set(list.nonce, extents);
  }

  #withListed(entries: readonly TierEntry[]): TierEntry[] {
    return entries.flatMap((entry) => [entry, ...(this.#lists.get(entry.nonce) ?? [])]);
  }

  #compare(who: string, groupId: number, extent: TieredExtent, content: Uint8Array): void {
    this.#compared.add(extent.nonce);
    const batches = content.subarray(0, extent.sizeBytes);
    if (content.length !== extent.sizeBytes + extent.indexBytes || crc32c(batches) !== extent.checksum) {
      throw new Violation(`${who} has other bytes in the bucket than its state says`);
    }
    const flaw = this.#applied.flawOf(groupId, extent, batches);
    if (flaw !== undefined) throw new Violation(`${who} ${flaw}`);
  }
}

export function nonceOf(key: string): string {
  return key.slice(key.lastIndexOf('-') + 1);
}
