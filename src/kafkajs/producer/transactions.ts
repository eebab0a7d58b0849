/** The bug: `commit()` does not wait for the transaction's sends, so it can commit a part of them. */
import type { Offsets, ProducerBatch, RecordMetadata, Transaction } from 'kafkajs';
import type { Cluster } from '../internals.ts';
import { OpenCalls } from './open-calls.ts';
import type { ProducerKit } from './producer-kit.ts';
import { withSend } from './send-call.ts';
import type { SharedRequests } from './shared-requests.ts';
import { TransactionEpoch, type TransactionSettings } from './transaction-epoch.ts';

/** Checks the arguments, and then sends. */
type Send = (requests: SharedRequests, batch: ProducerBatch) => Promise<RecordMetadata[]>;

export class Transactions {
  readonly #kit: ProducerKit;
  readonly #cluster: Cluster;
  readonly #settings: TransactionSettings;
  readonly #send: Send;
  readonly #calls = new OpenCalls();
  #epoch: TransactionEpoch | undefined;
  #isOngoing = false;

  constructor(kit: ProducerKit, cluster: Cluster, settings: TransactionSettings, send: Send) {
    this.#kit = kit;
    this.#cluster = cluster;
    this.#settings = settings;
    this.#send = send;
  }

  async begin(): Promise<Transaction> {
    if (this.#isOngoing)
      throw this.#error(
        'There is already an ongoing transaction for this producer. Please end the transaction before beginning another.',
      );
    this.#isOngoing = true;
    try {
      this.#epoch = await this.#calls.add(TransactionEpoch.after(this.#epoch, this.#kit, this.#settings));
    } catch (error) {
      this.#isOngoing = false;
      throw error;
    }
    return this.#transactionIn(this.#epoch);
  }

  /** Waits for the calls that have been made, and returns the first of their errors. */
  async settle(): Promise<Error | undefined> {
    const error = await this.#calls.settle();
    await this.#epoch?.requests.idle();
    return error;
  }

  #transactionIn(epoch: TransactionEpoch): Transaction {
    let isActive = true;
    let firstError: Error | undefined;
    /** Once a commit has been rejected for it, only an abort can follow. */
    let fatalError: Error | undefined;
    const call = async <T>(work: () => Promise<T>): Promise<T> => {
      if (!isActive) throw this.#error('Cannot continue to use transaction once ended');
      return this.#calls.add(work()).catch((error: Error) => {
        firstError ??= error;
        throw error;
      });
    };
    const end = async (isCommit: boolean): Promise<void> => {
      isActive = false;
      const unseenError = await this.settle();
      fatalError ??= unseenError ?? (epoch.hasLostSequence ? firstError : undefined);
      if (isCommit && fatalError !== undefined) {
        isActive = true;
        throw fatalError;
      }
      await epoch.end(isCommit).finally(() => {
        this.#isOngoing = false;
      });
    };
    return {
      ...withSend((batch) => call(() => this.#send(epoch.requests, batch))),
      sendOffsets: (offsets) => call(() => this.#sendOffsets(epoch, offsets)),
      commit: () => call(() => end(true)),
      abort: () => call(() => end(false)),
      isActive: () => isActive,
    };
  }

  async #sendOffsets(
    epoch: TransactionEpoch,
    { consumerGroupId: groupId, topics }: Offsets & { consumerGroupId: string },
  ): Promise<void> {
    if (!groupId || !topics) throw this.#error(groupId ? 'Missing offset topics' : 'Missing consumerGroupId');
    await epoch.sendOffsets(groupId, topics);
    for (const { topic, partitions } of topics)
      for (const { partition, offset } of partitions)
        this.#cluster.markOffsetAsCommitted({ groupId, topic, partition, offset });
  }

  #error(message: string): Error {
    return new this.#kit.errors.KafkaJSNonRetriableError(message);
  }
}
