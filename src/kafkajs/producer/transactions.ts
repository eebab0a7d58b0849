/** The transactions of one producer, one after another. */
import type { Transaction } from 'kafkajs';
import { clients, type Generation, type Writer } from '../deliveries.ts';
import type { Cluster } from '../internals.ts';
import { OpenCalls } from './open-calls.ts';
import type { ProducerKit } from './producer-kit.ts';
import { OpenTransaction, type Send } from './transaction.ts';
import { TransactionEpoch, type TransactionSettings } from './transaction-epoch.ts';

export class Transactions implements Writer {
  readonly #kit: ProducerKit;
  readonly #cluster: Cluster;
  readonly #settings: TransactionSettings;
  readonly #send: Send;
  readonly #calls = new OpenCalls();
  #epoch: TransactionEpoch | undefined;
  #newest: OpenTransaction | undefined;
  #isOngoing = false;
  #releasing: Promise<unknown> | undefined;
  /** The id has had an epoch since this process started, which has aborted the transaction of any predecessor. */
  #hasTakenOver = false;

  constructor(kit: ProducerKit, cluster: Cluster, settings: TransactionSettings, send: Send) {
    this.#kit = kit;
    this.#cluster = cluster;
    this.#settings = settings;
    this.#send = send;
  }

  async begin(): Promise<Transaction> {
    if (this.#isOngoing)
      throw new this.#kit.errors.KafkaJSNonRetriableError(
        'There is already an ongoing transaction for this producer. Please end the transaction before beginning another.',
      );
    this.#isOngoing = true;
    const onEnd = (): void => {
      this.#isOngoing = false;
    };
    try {
      this.#epoch = await this.#calls.add(this.#nextEpoch());
    } catch (error) {
      onEnd();
      throw error;
    }
    const parts = { kit: this.#kit, cluster: this.#cluster, send: this.#send, allCalls: this.#calls, onEnd };
    this.#newest = new OpenTransaction(this.#epoch, parts);
    return this.#newest.methods;
  }

  abandon(generation: Generation): void {
    this.#newest?.abandon(generation);
  }

  release(): void {
    if (this.#isOngoing || this.#releasing !== undefined || (this.#epoch === undefined && this.#hasTakenOver)) return;
    const work = this.#epoch?.abort() ?? this.#takeOver();
    this.#releasing = this.#calls.add(work).finally(() => {
      this.#releasing = undefined;
    });
  }

  open(): void {
    clients.writers.add(this);
  }

  /** Waits for the calls that have been made. */
  async close(): Promise<void> {
    clients.writers.delete(this);
    await this.#calls.settle();
    await this.#epoch?.requests.idle();
    this.#epoch?.forgetMetadata();
  }

  async #nextEpoch(): Promise<TransactionEpoch> {
    await this.#releasing;
    return TransactionEpoch.after(this.#epoch, this.#kit, this.#settings);
  }

  /** This epoch is not kept, because another instance may use the id before the application's first transaction. */
  async #takeOver(): Promise<void> {
    const [outcome] = await Promise.allSettled([TransactionEpoch.after(undefined, this.#kit, this.#settings)]);
    this.#hasTakenOver = outcome.status === 'fulfilled' || outcome.reason.name === 'KafkaJSProtocolError';
  }
}
