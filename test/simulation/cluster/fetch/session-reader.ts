/**
 * Reads all partitions of the workload with one {@link SessionConsumer}, into the history. It pauses partitions, which
 * its sessions forget, and seeks back. When it is stopped, it must still reach the end of every partition.
 */
import type { RecordBatch } from '../../../../src/kafka-protocol/record-batch.ts';
import { readRecords } from '../../../../src/kafka-protocol/records.ts';
import { Actor, type ActorContext } from '../actor.ts';
import type { Coverage } from '../coverage.ts';
import { EndOffsetReader } from '../partition-reader.ts';
import { decodeRecordValue } from '../record-value.ts';
import type { Key } from '../simulated-history.ts';
import { type ConsumerKind, Cursor, SessionConsumer } from './session-consumer.ts';

const TOPIC_IDS_FROM_VERSION = 13;
const RETRY_MS = 50;

/** The partitions that exist now, with the ids of their topics. */
export type ListKeys = () => readonly (readonly [Key, string])[];

interface Reading {
  readonly cursor: Cursor;
  readonly process: number;
  isPaused: boolean;
}

export class SessionReader extends Actor {
  readonly #consumer: SessionConsumer;
  readonly #version: number;
  readonly #listKeys: ListKeys;
  #readings = new Map<Key, Reading>();

  constructor(context: ActorContext, kind: ConsumerKind, listKeys: ListKeys) {
    super(context);
    this.#consumer = new SessionConsumer(context.client, kind);
    this.#version = kind.version;
    this.#listKeys = listKeys;
  }

  /** Once the reader is stopped, it only grows. */
  get progress(): number {
    return this.#readings.values().reduce((sum, { cursor }) => sum + cursor.offset, 0);
  }

  addCoverage(coverage: Coverage): void {
    for (const [name, count] of Object.entries(this.#consumer.counts)) {
      coverage[`fetch.${name}`] = (coverage[`fetch.${name}`] ?? 0) + count;
    }
  }

  protected async run(): Promise<void> {
    const { random } = this.context.client.options;
    while (this.isRunning) {
      this.#followKeys();
      for (const [key, reading] of this.#readings) {
        if (random.chance(reading.isPaused ? 0.3 : 0.03)) reading.isPaused = !reading.isPaused;
        if (random.chance(0.005)) this.#seek(key, reading, random.between(0, reading.cursor.offset));
      }
      const cursors = [...this.#readings.values()].filter(({ isPaused }) => !isPaused).map(({ cursor }) => cursor);
      await this.#consumer.poll(cursors, random.pick([0, 20, 200]), random.pick([1_000, 20_000, 200_000]));
      await this.pace();
    }
    await this.#reachEnds();
    this.#consumer.close();
  }

  async #reachEnds(): Promise<void> {
    this.#followKeys();
    const endReader = new EndOffsetReader(this.context, []);
    const ends = new Map<Cursor, number>();
    for (const [key, { cursor }] of this.#readings) {
      while (!ends.has(cursor)) {
        const end = await endReader.endOf(key);
        if (end === undefined) await this.context.client.sleep(RETRY_MS);
        else ends.set(cursor, end);
      }
    }
    endReader.close();
    while ([...ends].some(([{ offset, highWatermark }, end]) => Math.min(offset, highWatermark) < end)) {
      await this.#consumer.poll([...ends.keys()], 20, 200_000);
    }
  }

  #followKeys(): void {
    const { history } = this.context;
    const before = this.#readings;
    this.#readings = new Map();
    for (const [key, topicId] of this.#listKeys()) {
      // By name, it could not tell the incarnations of a recreated topic apart.
      if (key.topicId !== undefined && this.#version < TOPIC_IDS_FROM_VERSION) continue;
      let reading = before.get(key);
      if (reading === undefined) {
        const process = history.newProcess();
        const cursor = new Cursor({ ...key, topicId }, (batch, from) => this.#record(key, process, batch, from));
        reading = { cursor, process, isPaused: false };
        this.#seek(key, reading, 0);
      }
      this.#readings.set(key, reading);
    }
  }

  #seek({ key }: Key, { cursor, process }: Reading, offset: number): void {
    cursor.seek(offset);
    for (const type of ['invoke', 'ok'] as const) this.context.history.client(process, type, 'assign', [key]);
  }

  /** High watermarks stay out of the history, because a follower's can be lower than the leader's was. */
  #record(key: Key, process: number, batch: RecordBatch, fromOffset: number): void {
    const { history, truth } = this.context;
    truth.fetched(key, batch.baseOffset, batch.bytes);
    const records = [...readRecords(batch)]
      .filter(({ offset }) => offset >= fromOffset)
      .map(({ offset, value }): [number, number] => [offset, decodeRecordValue(value)]);
    history.client(process, 'invoke', 'poll', [['poll']]);
    history.client(process, 'ok', 'poll', [['poll', { [key.key]: records }]]);
  }
}
