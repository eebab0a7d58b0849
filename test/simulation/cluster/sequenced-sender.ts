/**
 * An idempotent producer for one partition, with up to five batches in flight. Like Kafka's clients, it resends all
 * pending batches in order after an error. When a batch reaches its deadline, it and all later ones end as unknown, and
 * the producer takes a new id.
 */

import type { Connection } from '../../../src/client/connection.ts';
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { initProducerIdApi } from '../../../src/kafka-protocol/messages/init-producer-id.ts';
import { produceApi } from '../../../src/kafka-protocol/messages/produce.ts';
import { encodeRecordBatch } from '../../../src/kafka-protocol/records.ts';
import type { TableMode } from '../../../src/modules/lake/export/encoder.ts';
import { CheckedError } from '../../chaos/checker/check-answers.ts';
import { isWorthAnotherTry, nameOfCode, outcomeOfCode } from '../../chaos/clients/outcome.ts';
import type { EventType, SendMop } from '../../chaos/history/history.ts';
import { Actor, type ActorContext, NAP_MS } from './actor.ts';
import { chooseCompression } from './compression-choice.ts';
import { drawRecordBytes } from './record-size.ts';
import { encodeRecordValue } from './record-value.ts';
import type { Key } from './simulated-history.ts';
import { topicData } from './topic-data.ts';
import { RoutedConnection } from './virtual-client.ts';

export const IN_FLIGHT_MAX = 5;
const RETRY_MS = 30;

export interface SenderOptions {
  readonly key: Key;
  readonly topicId: string;
  readonly produceVersion: number;
  readonly recordBytesMax: number;
  readonly largeRecordBytes: number;
  readonly compresses: boolean;
  /** The export mode of the topic. */
  readonly recordMode: TableMode;
  /** From the first attempt at a batch until it counts as unknown. */
  readonly deadlineMs: number;
  /** Continues this producer's sequence in a recreated topic. */
  readonly continues?: SequencedProducer | undefined;
}

export interface SequencedProducer {
  readonly id: number;
  readonly epoch: number;
  readonly nextSequence: number;
}

interface Batch {
  readonly process: number;
  readonly values: readonly number[];
  readonly bytes: Uint8Array;
  readonly deadlineMs: number;
  /** An earlier attempt may have stored the batch. */
  isUnknown: boolean;
  attempts: number;
}

export class SequencedSender extends Actor {
  readonly #options: SenderOptions;
  readonly #leader: RoutedConnection;
  readonly #idleProcesses: number[] = [];
  #identity: { id: number; epoch: number; name: string } | undefined;
  /** Nothing has been acknowledged since the topic was recreated. */
  #isStranger = false;
  #nextSequence = 0;
  #nextBatch = 0;
  #open: Batch[] = [];
  #connection: Connection | undefined;
  /** How many of the open batches were sent on the current connection. */
  #sent = 0;
  #trouble = false;

  constructor(context: ActorContext, options: SenderOptions) {
    super(context);
    this.#options = options;
    this.#leader = RoutedConnection.toLeader(context.client, options.key.topic, options.key.partition);
    const { continues } = options;
    if (continues === undefined) return;
    this.#become(continues);
    this.#nextSequence = continues.nextSequence;
    this.#isStranger = true;
  }

  get partition(): number {
    return this.#options.key.partition;
  }

  /** Undefined if there is no producer state to continue from. */
  get producer(): SequencedProducer | undefined {
    if (this.#identity === undefined || this.#open.length > 0) return undefined;
    const { id, epoch } = this.#identity;
    return { id, epoch, nextSequence: this.#nextSequence };
  }

  protected async run(): Promise<void> {
    const { client } = this.context;
    let submittedMs = client.options.time.now;
    let paces = 0;
    while (this.isRunning || this.#open.length > 0) {
      const now = client.options.time.now;
      const nextMs = submittedMs + paces * this.context.paceMs;
      if (this.isRunning && this.#open.length < IN_FLIGHT_MAX && now >= nextMs && (await this.#prepare())) {
        this.#submit();
        submittedMs = now;
        paces = client.options.random.next() * 2;
      }
      const head = this.#open[0];
      if (head !== undefined) {
        if (now > head.deadlineMs) this.#giveUp(['deadline']);
        else if (this.#trouble || this.#connection?.isOpen !== true) await this.#reconnect();
        else this.#sendMore();
      }
      if (head === undefined) await client.sleep(Math.min(Math.max(1, nextMs - now), NAP_MS));
      else await client.rest(10);
    }
    this.#leader.close();
  }

  async #prepare(): Promise<boolean> {
    const { plan, client } = this.context;
    const startsOver =
      plan.newProducers > 0 && this.#open.length === 0 && client.options.random.chance(plan.newProducers);
    if (this.#identity !== undefined && !startsOver) return true;
    const answer = await client.ask(initProducerIdApi, 1, {
      transactionalId: null,
      transactionTimeoutMs: 60_000,
    });
    if (answer === undefined || answer.errorCode !== 0) {
      client.switchBroker();
      await client.rest(RETRY_MS);
      return false;
    }
    this.#become({ id: answer.producerId, epoch: answer.producerEpoch });
    this.#nextSequence = 0;
    this.#nextBatch = 0;
    return true;
  }

  #become({ id, epoch }: { id: number; epoch: number }): void {
    this.#identity = { id, epoch, name: `${id}.${epoch}.${this.#options.key.key}` };
    this.#isStranger = false;
  }

  #submit(): void {
    const { history, client } = this.context;
    const { key, deadlineMs, compresses, recordMode } = this.#options;
    const { random, time } = client.options;
    const { id, epoch, name } = this.#identity!;
    const values = Array.from({ length: random.between(1, 4) }, () => history.newValue());
    const process = this.#idleProcesses.pop() ?? history.newProcess();
    const bytes = encodeRecordBatch(
      values.map((value) => ({
        timestamp: time.wallMs(),
        value: encodeRecordValue(value, drawRecordBytes(random, this.#options), { random, mode: recordMode }),
      })),
      {
        ...chooseCompression(random, compresses),
        producerId: id,
        producerEpoch: epoch,
        baseSequence: this.#nextSequence,
      },
    );
    const mops = values.map((value): SendMop => ['send', key.key, value]);
    history.client(process, 'invoke', 'send', mops, { acks: -1, sequence: [name, this.#nextBatch++] });
    this.#nextSequence += values.length;
    this.#open.push({ process, values, bytes, deadlineMs: time.now + deadlineMs, isUnknown: false, attempts: 0 });
  }

  async #reconnect(): Promise<void> {
    if (this.#trouble) await this.context.client.rest(RETRY_MS);
    this.#trouble = false;
    this.#sent = 0;
    this.#leader.lose();
    this.#connection = await this.#leader.get();
    if (this.#connection === undefined) await this.context.client.rest(RETRY_MS);
    else this.#sendMore();
  }

  #sendMore(): void {
    const connection = this.#connection!;
    while (this.#sent < this.#open.length && connection.isOpen) this.#send(connection, this.#open[this.#sent++]!);
  }

  #send(connection: Connection, batch: Batch): void {
    const { produceVersion } = this.#options;
    const { requestTimeoutMs, time } = this.context.client.options;
    batch.attempts++;
    const timer = time.after(requestTimeoutMs, () => {
      batch.isUnknown = true;
      connection.close();
    });
    connection.send(
      produceApi,
      produceVersion,
      {
        acks: -1,
        timeoutMs: requestTimeoutMs,
        topicData: topicData(this.#options, batch.bytes),
      },
      ({ responses }) => {
        timer.cancel();
        const { errorCode, baseOffset } = responses[0]!.partitionResponses[0]!;
        this.#answered(batch, errorCode, baseOffset, connection);
      },
      () => {
        timer.cancel();
        batch.isUnknown = true;
      },
    );
  }

  #answered(batch: Batch, code: number, baseOffset: number, connection: Connection): void {
    const at = this.#open.indexOf(batch);
    if (at === -1 || this.#connection !== connection) return;
    if (code === ErrorCode.NONE || code === ErrorCode.DUPLICATE_SEQUENCE_NUMBER) {
      this.#open.splice(at, 1);
      this.#sent--;
      this.#isStranger = false;
      const { key } = this.#options.key;
      const offset = code === ErrorCode.NONE && baseOffset >= 0 ? baseOffset : null;
      if (offset !== null) this.context.truth.acknowledged(this.#options.key, offset, batch.bytes);
      this.#settle(
        batch,
        'ok',
        batch.values.map((v, i): SendMop => ['send', key, [offset === null ? null : offset + i, v]]),
      );
      return;
    }
    if (outcomeOfCode(code) === 'info') batch.isUnknown = true;
    // Batches after a rejected one are rejected too, so only the oldest matters.
    if (at > 0) return;
    if (isWorthAnotherTry(code)) {
      this.#trouble = true;
      return;
    }
    // Expected below the feature level that lets a producer continue in a recreated topic.
    const mayBeUnknown = this.#isStranger && code === ErrorCode.UNKNOWN_PRODUCER_ID;
    const isSequence =
      code === ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER || (code === ErrorCode.UNKNOWN_PRODUCER_ID && !mayBeUnknown);
    this.#giveUp(isSequence ? [CheckedError.outOfOrderAtHead, this.#options.key.key, code] : [nameOfCode(code)]);
  }

  /** Abandons the producer id and all open batches. Unsent ones have failed, and the rest are unknown. */
  #giveUp(headError: readonly (string | number)[]): void {
    const open = this.#open;
    this.#open = [];
    this.#sent = 0;
    this.#trouble = true;
    this.#connection?.close();
    this.#identity = undefined;
    open.forEach((batch, at) => {
      const isUnknown = batch.isUnknown || batch.attempts > 1 || (at > 0 && batch.attempts > 0);
      const mops = batch.values.map((value): SendMop => ['send', this.#options.key.key, value]);
      const isFailed = !isUnknown && (batch.attempts === 0 || headError[0] !== 'deadline');
      this.#settle(batch, isFailed ? 'fail' : 'info', mops, at === 0 ? headError : ['behind', ...headError]);
    });
  }

  #settle(batch: Batch, type: EventType, value: readonly SendMop[], error?: readonly (string | number)[]): void {
    this.context.history.client(batch.process, type, 'send', value, error === undefined ? {} : { error });
    if (type !== 'info') this.#idleProcesses.push(batch.process);
  }
}
