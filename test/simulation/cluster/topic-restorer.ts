/** Restores topics under new names during the faults, and finally compares each with its recovery point. */

import { decodePartitionState, decodeProducers } from '../../../src/broker/partition/partition-checkpoint.ts';
import { restoreApi } from '../../../src/kafka-protocol/command-api.ts';
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import type { SeededRandom } from '../../../src/std/seeded-random.ts';
import { contentOf } from '../../support/write-backup.ts';
import { Violation } from '../raft-oracle.ts';
import { HEALTHY_BUCKET } from '../simulated-object-store.ts';
import type { AppliedBatches } from './applied-batches.ts';
import type { BackupOracle } from './backup-oracle.ts';
import { TOPIC_NAMES } from './cluster-workload.ts';
import { COMBINED } from './combined/combined-plan.ts';
import type { CombinedTopic } from './combined/combined-topic.ts';
import { confirmRetention } from './confirm-retention.ts';
import type { MirrorOracle } from './mirror/mirror-oracle.ts';
import { MIRRORED } from './mirror/mirror-plan.ts';
import { newestImage } from './node-image.ts';
import type { SimulatedBackup } from './simulated-backup.ts';
import type { SimulatedNode } from './simulated-node.ts';
import { VirtualClient, type VirtualClientOptions } from './virtual-client.ts';

export interface TopicRestorerOptions {
  readonly random: SeededRandom;
  readonly client: Omit<VirtualClientOptions, 'random'>;
  readonly oracle: BackupOracle;
  readonly applied: AppliedBatches;
  readonly combined: CombinedTopic | undefined;
  readonly mirror: MirrorOracle | undefined;
  readonly log: (line: string) => void;
  readonly fail: (error: unknown) => void;
}

const COPIES_MAX = 2;
const PAUSE_MS_MAX = 1_500;
const RETRY_MS = 100;
const ANSWER_MS = 6_000;

export class TopicRestorer {
  readonly #options: TopicRestorerOptions;
  readonly #client: VirtualClient;
  #isActive = false;
  #ended: Promise<void> = Promise.resolve();
  restored = 0;

  constructor(options: TopicRestorerOptions) {
    this.#options = options;
    this.#client = new VirtualClient({ ...options.client, random: options.random.fork() });
  }

  start(): void {
    this.#isActive = true;
    this.#ended = this.#run().catch(this.#options.fail);
  }

  async stop(): Promise<void> {
    this.#isActive = false;
    await this.#ended;
  }

  /** This restore must succeed, because the cluster is healthy and fully backed up. */
  async restoreLast({ faults }: SimulatedBackup['bucket']): Promise<void> {
    const topic = this.#pick([TOPIC_NAMES[0]]);
    const restore = (): Promise<string | undefined> => startRestore(this.#client, topic, 'copy-last', () => true);
    // Simulated points expire within a second, so the chosen one can be gone before it is held.
    let refusal = (await restore()) && (await restore());
    if (refusal?.includes('has just expired')) {
      // In a slow bucket, the check of a large point always takes longer than that.
      faults.slowness = 0.05;
      refusal = await restore();
      faults.slowness = HEALTHY_BUCKET.slowness;
    }
    if (refusal !== undefined) throw new Violation(`A topic cannot be restored: ${refusal}`);
    await confirmRetention(this.#client);
  }

  /** Checks that every restored topic is complete on every broker. */
  async compare(nodes: readonly SimulatedNode[]): Promise<void> {
    const { oracle, applied } = this.#options;
    const image = newestImage(nodes)!;
    for (const { topicId, name, partitions, configs } of image.topics.values()) {
      const restored = image.restoredTopics.get(topicId);
      if (restored === undefined) continue;
      if (restored.name === COMBINED) {
        await this.#options.combined!.checkCopy(this.#client, name, (partition) => {
          const [from, to] = oracle.offsetsOf(restored, partition);
          return { from, to };
        });
      }
      for (const { partition, groupId } of partitions) {
        const [start, end] = oracle.offsetsOf(restored, partition);
        for (const node of nodes.filter(({ driver }) => driver?.get(groupId) !== undefined)) {
          const { state, base, batches } = await contentOf(node.driver!, groupId);
          const { logStartOffset, logEndOffset, producers, compaction } = decodePartitionState(state);
          const who = `Broker ${node.brokerId}: ${name}-${partition}, from point ${restored.origin.point},`;
          // Retention also applies to the copy.
          const isWhole = logStartOffset === start || configs.has('retention.bytes');
          if (!isWhole || logEndOffset !== end || decodeProducers(producers).count > 0) {
            throw new Violation(
              `${who} has offsets ${logStartOffset} to ${logEndOffset} instead of ${start} to ${end}, or producers`,
            );
          }
          applied.didCompact(groupId, compaction.to);
          const flaw = applied.flawOf(groupId, { base, next: logEndOffset }, batches);
          if (flaw !== undefined) throw new Violation(`${who} ${flaw}`);
          this.restored++;
        }
      }
    }
  }

  #pick(others: readonly string[]): string {
    const { random, combined, mirror } = this.#options;
    if (mirror?.isCreated === true && random.chance(0.5)) return MIRRORED;
    return combined?.isCreated === true && random.chance(0.7) ? COMBINED : random.pick(others);
  }

  async #run(): Promise<void> {
    const { random, log } = this.#options;
    for (let copy = 1; copy <= COPIES_MAX && this.#isActive; copy++) {
      await this.#client.sleep(random.below(PAUSE_MS_MAX));
      const topic = this.#pick(TOPIC_NAMES);
      const refusal = await startRestore(this.#client, topic, `copy-${copy}`, () => this.#isActive);
      log(`restore of ${topic} as copy-${copy}: ${refusal ?? 'begun'}`);
      await confirmRetention(this.#client, () => this.#isActive);
    }
  }
}

/** Returns the reason if the restore is rejected. */
export async function startRestore(
  client: VirtualClient,
  topic: string,
  as: string,
  isWanted: () => boolean,
): Promise<string | undefined> {
  const options = Buffer.from(JSON.stringify({ topic, as }));
  while (isWanted()) {
    const answer = await client.ask(restoreApi, 0, { command: 'startTopic', options }, ANSWER_MS);
    if (answer?.errorCode === ErrorCode.INVALID_REQUEST) return `${answer.errorMessage}`;
    if (answer?.errorCode !== ErrorCode.NONE) client.switchBroker();
    else if ((JSON.parse(Buffer.from(answer.result).toString()) as { isDone: boolean }).isDone) return undefined;
    await client.rest(RETRY_MS);
  }
  return 'not wanted any more';
}
