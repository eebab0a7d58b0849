/**
 * Archives the records that were rejected or ran out of attempts, each after its dead letter is committed. A failover
 * between the two steps writes the letter again.
 */
import { advise } from '../../../admin-api/finding.ts';
import type { Cluster } from '../../../broker/cluster/cluster.ts';
import type { TopicImage } from '../../../broker/cluster/metadata/metadata-image.ts';
import type { BrokerConfig } from '../../../broker/config/broker-config.ts';
import { ErrorCode, errorName } from '../../../kafka-protocol/error-codes.ts';
import { encodeRecordBatch } from '../../../kafka-protocol/records.ts';
import { flotillaCommand } from '../../../std/command-text.ts';
import { sleep } from '../../../std/sleep.ts';
import { SHARE_CALL_TIMEOUT_MS } from '../../groups/share/share-calls.ts';
import type { SharePartition } from '../share-partition.ts';
import { composeLetters, type DeadLetter } from './compose-letters.ts';
import { findDeadLetterTopic, type Obstacle, sendDeadLetters } from './dead-letter-topic.ts';

const RETRY_MS = 500;
const TOO_LARGE: readonly ErrorCode[] = [ErrorCode.MESSAGE_TOO_LARGE, ErrorCode.RECORD_LIST_TOO_LARGE];
const BY_ITSELF = 'Resolve that problem. The dead letters are then written by themselves';

export interface Stall extends Obstacle {
  /** On the monotonic clock. */
  readonly sinceMs: number;
}

/** `letterBytes` is the size of a letter that is too large, which does not hold up the others. */
type WriteObstacle = Obstacle & { readonly letterBytes?: number };

export class DeadLetters {
  readonly #cluster: Cluster;
  readonly #config: BrokerConfig;
  readonly #running = new Map<SharePartition, Stall | undefined>();

  constructor(cluster: Cluster, config: BrokerConfig) {
    this.#cluster = cluster;
    this.#config = config;
  }

  stallOf(share: SharePartition): Stall | undefined {
    return this.#running.get(share);
  }

  /** Works until the partition has no dead records left. */
  async archive(share: SharePartition): Promise<void> {
    const { clock, timers, isCurrent } = share.host;
    if (this.#running.has(share)) return;
    this.#running.set(share, undefined);
    while (isCurrent() && share.dead.length > 0) {
      const sinceMs = this.stallOf(share)?.sinceMs ?? clock.monotonicMs();
      const obstacle = await this.#round(share);
      this.#running.set(share, obstacle && { ...obstacle, sinceMs });
      if (obstacle !== undefined) await sleep(timers, RETRY_MS);
    }
    this.#running.delete(share);
  }

  async #round(share: SharePartition): Promise<Obstacle | undefined> {
    const { host } = share;
    const dead = [...share.dead];
    // Outdated configs could lack the topic, and the records would be archived without their letters.
    if (!(await this.#cluster.refresh(SHARE_CALL_TIMEOUT_MS))) {
      return { cause: "The controller does not confirm the group's configs", remedy: BY_ITSELF };
    }
    const name = host.configs()['errors.deadletterqueue.topic.name'];
    if (name === '') return void (await share.archive(dead));
    const topic = await findDeadLetterTopic(this.#cluster, this.#config, name, host);
    if ('cause' in topic) return topic;
    let obstacle: WriteObstacle | undefined;
    for await (const letters of composeLetters(host, dead)) {
      if (typeof letters === 'string') return { cause: letters, remedy: BY_ITSELF };
      obstacle = worseOf(obstacle, await this.#write(share, topic, letters));
      if (!host.isCurrent() || (obstacle !== undefined && obstacle.letterBytes === undefined)) break;
    }
    return obstacle;
  }

  async #write(
    share: SharePartition,
    topic: TopicImage,
    letters: readonly DeadLetter[],
  ): Promise<WriteObstacle | undefined> {
    if (!share.host.isCurrent()) return undefined;
    const batch = encodeRecordBatch(letters);
    const { errorCode, errorMessage } = await sendDeadLetters(this.#cluster, topic, share.host.log.partition, batch);
    if (errorCode === ErrorCode.NONE) {
      await share.archive(letters.map(({ offset }) => ({ from: offset, to: offset + 1 })));
      return undefined;
    }
    const cause = `Topic ${topic.name} does not take the dead letters: ${errorMessage ?? errorName(errorCode)}`;
    if (!TOO_LARGE.includes(errorCode)) return { cause, remedy: BY_ITSELF };
    if (letters.length === 1) {
      const command = flotillaCommand('topics', 'alter', { operand: topic.name }, `max.message.bytes=${batch.length}`);
      return { cause, ...advise('Allow larger records', command), letterBytes: batch.length };
    }
    const first = await this.#write(share, topic, letters.slice(0, letters.length / 2));
    return worseOf(first, await this.#write(share, topic, letters.slice(letters.length / 2)));
  }
}

/** The advice must make room for the largest letter. */
function worseOf(some: WriteObstacle | undefined, other: WriteObstacle | undefined): WriteObstacle | undefined {
  if (some === undefined || other === undefined) return some ?? other;
  return (some.letterBytes ?? Infinity) >= (other.letterBytes ?? Infinity) ? some : other;
}
