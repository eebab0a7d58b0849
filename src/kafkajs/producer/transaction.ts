/**
 * The bugs: `commit()` does not wait for the transaction's sends, so it can commit a part of them. And a consumer takes
 * the offsets of a transaction for committed before it has ended.
 */
import type { Offsets, ProducerBatch, RecordMetadata, Transaction } from 'kafkajs';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { callersGeneration, type Generation } from '../deliveries.ts';
import { protocolError } from '../exchange.ts';
import type { Cluster, KafkajsError } from '../internals.ts';
import { OpenCalls } from './open-calls.ts';
import type { ProducerKit } from './producer-kit.ts';
import { clearTimeout, setTimeout } from './real-time.ts';
import { withSend } from './send-call.ts';
import type { SharedRequests } from './shared-requests.ts';
import type { TransactionEpoch } from './transaction-epoch.ts';
import { type SourcedOffset, sourcedOffsets } from './transaction-offsets.ts';

/** An abort lets calls end that are about to, because an application may not expect them to be rejected. */
const ABORT_GRACE_MS = 500;
/** A transaction that has timed out gets these too. If the producer is really fenced, its next `transaction()` fails. */
const MAYBE_FENCED = ['INVALID_PRODUCER_EPOCH', 'INVALID_PRODUCER_ID_MAPPING', 'INVALID_TXN_STATE'];
const LEFT_GROUP = ['ILLEGAL_GENERATION', 'UNKNOWN_MEMBER_ID'];
const LEFT_GROUP_MESSAGE =
  'The consumer has rejoined or lost its session since it fetched these records. Abort the transaction, and they are delivered again. If that keeps happening, raise sessionTimeout and rebalanceTimeout above the time that the handler needs';

/** Checks the arguments, and then sends. */
export type Send = (requests: SharedRequests, batch: ProducerBatch) => Promise<RecordMetadata[]>;

interface Parts {
  readonly kit: ProducerKit;
  readonly cluster: Cluster;
  readonly send: Send;
  /** Those that `disconnect()` waits for. */
  readonly allCalls: OpenCalls;
  /** The producer can begin another transaction. */
  readonly onEnd: () => void;
}

export class OpenTransaction {
  readonly methods: Transaction;
  readonly #epoch: TransactionEpoch;
  readonly #parts: Parts;
  readonly #calls = new OpenCalls();
  readonly #offsets: SourcedOffset[] = [];
  #state: 'active' | 'ended' | 'outcome unknown' = 'active';
  #isAbandoned = false;
  #firstError: Error | undefined;
  /** Only an abort can follow it. */
  #fatalError: Error | undefined;

  constructor(epoch: TransactionEpoch, parts: Parts) {
    this.#epoch = epoch;
    this.#parts = parts;
    this.methods = {
      ...withSend((batch) => this.#add(() => parts.send(epoch.requests, batch))),
      sendOffsets: (offsets) => this.#add(() => this.#sendOffsets(offsets)),
      commit: () => this.#call(() => this.#commit()),
      abort: () =>
        this.#state === 'outcome unknown' ? parts.allCalls.add(epoch.abort()) : this.#call(() => this.#abort()),
      isActive: () => this.#state === 'active',
    };
  }

  abandon(generation: Generation): void {
    if (this.#state !== 'active' || this.#isAbandoned) return;
    if (!this.#offsets.some(({ source }) => source?.generation === generation)) return;
    this.#isAbandoned = true;
    this.#epoch.cancel(this.#fence());
    void this.#parts.allCalls.add(this.#epoch.abort());
  }

  #add<T>(work: () => Promise<T>): Promise<T> {
    return this.#call(() => (this.#isAbandoned ? Promise.reject(this.#fence()) : this.#calls.add(work())));
  }

  async #call<T>(work: () => Promise<T>): Promise<T> {
    if (this.#state !== 'active') throw this.#error('Cannot continue to use transaction once ended');
    return this.#parts.allCalls.add(work()).catch((error: KafkajsError) => {
      this.#firstError ??= error;
      if (!MAYBE_FENCED.includes(error.type!)) throw error;
      // If its handler throws the error, a consumer then continues at the committed offsets.
      this.#voidGenerations();
      throw Object.assign(error, { retriable: true });
    });
  }

  async #sendOffsets({ consumerGroupId: groupId, topics }: Offsets & { consumerGroupId: string }): Promise<void> {
    try {
      if (!groupId || !topics) throw this.#error(groupId ? 'Missing offset topics' : 'Missing consumerGroupId');
      const offsets = await sourcedOffsets(this.#parts.kit, groupId, topics);
      for (const offset of offsets) this.#offsets.push(offset);
      if (offsets.some(({ source }) => source?.generation.isVoid)) throw this.#fence();
      await this.#epoch.sendOffsets(groupId, offsets);
    } catch (error) {
      if (LEFT_GROUP.includes((error as KafkajsError).type!)) throw this.#fence(error as Error);
      this.#fatalError ??= error as Error;
      throw error;
    }
  }

  async #commit(): Promise<void> {
    this.#state = 'ended';
    const unseenError = await this.#settle();
    this.#fatalError ??= unseenError ?? (this.#epoch.hasLostSequence ? this.#firstError : undefined);
    if (this.#fatalError !== undefined) {
      this.#state = 'active';
      throw this.#isAbandoned ? this.#fence() : this.#fatalError;
    }
    try {
      await this.#epoch.commit();
    } catch (error) {
      this.#state = 'outcome unknown';
      this.#voidGenerations();
      throw error;
    } finally {
      this.#parts.onEnd();
    }
    for (const { source, offset, ...place } of this.#offsets) {
      if (source !== undefined) source.committed(offset);
      else this.#parts.cluster.markOffsetAsCommitted({ ...place, offset: `${offset}` });
    }
  }

  async #abort(): Promise<void> {
    this.#state = 'ended';
    await new Promise<void>((resolve) => {
      const timer = setTimeout(() => {
        this.#epoch.cancel(this.#error('The transaction was aborted'));
        resolve();
      }, ABORT_GRACE_MS);
      void this.#settle().then(() => {
        clearTimeout(timer);
        resolve();
      });
    });
    await this.#epoch.abort();
    this.#parts.onEnd();
  }

  #fence(error: Error = protocolError(this.#parts.kit.load, ErrorCode.ILLEGAL_GENERATION)): Error {
    this.#voidGenerations();
    this.#fatalError ??= error;
    return Object.assign(error, { message: LEFT_GROUP_MESSAGE });
  }

  #voidGenerations(): void {
    for (const { source } of this.#offsets) source?.generation.void();
    callersGeneration()?.void();
  }

  /** Waits for the calls that have been made, and returns the first of their errors. */
  async #settle(): Promise<Error | undefined> {
    const error = await this.#calls.settle();
    await this.#epoch.requests.idle();
    return error;
  }

  #error(message: string): Error {
    return new this.#parts.kit.errors.KafkaJSNonRetriableError(message);
  }
}
