/**
 * Resends dead letters on a cluster without marks, such as Kafka, by appending their records to the partitions that they
 * came from. It reads the letters as a member of a consumer group, so runs at the same time divide the work, and a later
 * one continues it.
 */

import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { RUN_AT_HEADER, runAtIn } from '../../../kafka-protocol/run-at-header.ts';
import { counted } from '../../../std/counted.ts';
import { entryOf } from '../../../std/entry-of.ts';
import { messageOf } from '../../../std/message-of.ts';
import { committedOffsets } from '../../admin/group-positions.ts';
import { describeGroup } from '../../admin/groups.ts';
import { resendGroupOf } from '../../admin/resend-group.ts';
import { sharePositions } from '../../admin/share-offsets.ts';
import { shareSettings } from '../../admin/share-settings.ts';
import { visibleTopicConfigs } from '../../configs.ts';
import { type Assignment, runGroupMember } from '../../consumer/run-group-member.ts';
import type { KafkaClient } from '../../kafka-client.ts';
import { requireOffsets } from '../../list-offsets.ts';
import { type OutgoingRecord, sizeOf } from '../../outgoing-record.ts';
import { compressionOfCopies, fitsAlone, Producer } from '../../producer.ts';
import { expectNone } from '../../request-error.ts';
import { nameOf, partitionsOf, type TopicPartition } from '../../topic-partition.ts';
import { PartlyHandledError } from '../jobs/handle-dead-jobs.ts';
import { type Letter, LOOK_BACK, letterOf, Payloads, readWhole } from './read-letters.ts';

export interface Resent {
  readonly group: string;
  readonly deadLetterTopic: string;
  /** The number of jobs that run again. */
  records: number;
  /** How many of them are appended as copies, and to which topics. */
  copies: number;
  readonly topics: string[];
  duplicates: number;
  /** The number of letters that had been retried, discarded or resent before. */
  handled: number;
  /** The number of letters that cannot be sent. `problems` explains the first few. */
  skipped: number;
  readonly problems: string[];
}

const BATCH_BYTES = 500_000;
const PROBLEMS_MAX = 5;

/** When `signal` aborts, it stores its progress and returns. */
export async function appendLetters(
  client: KafkaClient,
  group: string,
  { isDryRun, signal }: { readonly isDryRun: boolean; readonly signal: AbortSignal },
): Promise<Resent> {
  const { type, state } = await describeGroup(client, group);
  if (type !== 'share')
    throw new Error(`Group ${group} ${state === 'Dead' ? 'does not exist' : 'is not a share group'}`);
  const { deadLetterTopic } = await shareSettings(client, group);
  if (deadLetterTopic === null) throw new Error(`Group ${group} has no dead-letter topic`);
  const partitions = await partitionsOf(client, deadLetterTopic);
  const ends = await requireOffsets(client, partitions, 'latest');
  const sources = new Set((await sharePositions(client, group)).map(nameOf));
  const resent: Resent = {
    group,
    deadLetterTopic,
    topics: [],
    records: 0,
    copies: 0,
    duplicates: 0,
    handled: 0,
    skipped: 0,
    problems: [],
  };
  const run = new Run({ client, resent, ends, sources, isDryRun });
  if (isDryRun) {
    const offsets = await committedOffsets(client, resendGroupOf(group));
    const committed = new Map(offsets.map((each) => [nameOf(each), each.offset]));
    await run.consume({ partitions, committed, revoked: signal, advance() {} });
    return resent;
  }
  const failures: string[] = [];
  await runGroupMember(client, {
    group: resendGroupOf(group),
    topics: [deadLetterTopic],
    signal,
    outlastsOutages: false,
    consume: (assignment) => run.consume(assignment),
    onProblem: (message) => failures.push(message),
  }).catch((error: unknown) => failures.unshift(messageOf(error)));
  if (run.inDoubt > 0) failures.push(`${counted(run.inDoubt, 'unacknowledged record')} may have been stored`);
  if (failures.length === 0) return resent;
  const message = [...failures, `Sent ${counted(resent.records, 'record')} before that`].join('. ');
  throw resent.records + run.inDoubt > 0 ? new PartlyHandledError(message) : new Error(message);
}

interface RunOptions {
  readonly client: KafkaClient;
  readonly resent: Resent;
  /** Where the dead-letter topic ended at the start. A record that fails again must not go round in circles. */
  readonly ends: readonly number[];
  /** The names of the partitions that the group reads. */
  readonly sources: ReadonlySet<string>;
  readonly isDryRun: boolean;
}

class Run {
  /** The number of records that were sent but not acknowledged. */
  inDoubt = 0;
  readonly #options: RunOptions;
  readonly #payloads: Payloads;
  readonly #seen = new Set<string>();
  readonly #configs = new Map<string, ReturnType<typeof visibleTopicConfigs>>();
  readonly #producers = new Map<string, Promise<Producer>>();
  /** It is for one partition, so that a failure does not leave a part of it stored. */
  #batch: { readonly to: TopicPartition; readonly records: OutgoingRecord[]; bytes: number } | undefined;

  constructor(options: RunOptions) {
    this.#options = options;
    this.#payloads = new Payloads(options.client);
  }

  async consume({ partitions, committed, revoked, advance }: Assignment): Promise<boolean> {
    const { client, resent, ends } = this.#options;
    for (const each of partitions) {
      const first = committed.get(nameOf(each)) ?? 0;
      const to = ends[each.partition] ?? 0;
      if (first >= to) continue;
      const mayGoOnAt = async (offset: number): Promise<boolean> => {
        await this.#flush();
        if (offset > first) advance({ ...each, offset });
        return !revoked.aborted;
      };
      for await (const { records, next } of readWhole(client, { ...each, from: Math.max(0, first - LOOK_BACK), to })) {
        for (const letter of records.flatMap((record) => letterOf(record, resent.group) ?? [])) {
          if (!this.#hasRoomFor(letter) && !(await mayGoOnAt(letter.offset))) return false;
          if (letter.offset >= first) await this.#add(letter);
          this.#seen.add(letter.identity);
        }
        if (!(await mayGoOnAt(next))) return false;
      }
    }
    return true;
  }

  #hasRoomFor({ origin }: Letter): boolean {
    return this.#batch === undefined || (nameOf(this.#batch.to) === nameOf(origin) && this.#batch.bytes < BATCH_BYTES);
  }

  async #add(letter: Letter): Promise<void> {
    const { client, resent, sources } = this.#options;
    const { origin } = letter;
    if (this.#seen.has(letter.identity)) return void resent.duplicates++;
    // Any producer can write such headers, and must not get records into other topics with this user's permissions.
    if (!sources.has(nameOf(origin))) {
      const { errorCode } = (await client.metadata([origin.topic])).topics[0]!;
      if (errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED) expectNone(`Topic ${origin.topic}`, errorCode);
      return this.#skip(letter, 'is in a partition that the group does not read');
    }
    const payload = await this.#payloads.of(letter);
    if (payload === undefined) return this.#skip(letter, 'is gone, and its dead letter has no copy');
    const { key, value } = payload;
    const timestamp = client.clock.wallMs();
    // A past time would let the job pass the backlog, and a malformed one would have its batch rejected.
    const isEarly = (runAtIn(payload.headers) ?? 0) > timestamp;
    const headers = payload.headers.filter((header) => isEarly || header.key !== RUN_AT_HEADER);
    this.#batch ??= { to: origin, records: [], bytes: 0 };
    this.#batch.records.push({ key, value, headers, partition: origin.partition, timestamp });
    this.#batch.bytes += sizeOf(payload);
  }

  #skip({ origin }: Letter, reason: string): void {
    const { resent } = this.#options;
    if (resent.skipped++ < PROBLEMS_MAX) resent.problems.push(`Offset ${origin.offset} of ${nameOf(origin)} ${reason}`);
  }

  async #flush(): Promise<void> {
    if (this.#batch === undefined) return;
    const { resent } = this.#options;
    const { to, records } = this.#batch;
    await this.#send(to.topic, records);
    this.#batch = undefined;
    resent.records += records.length;
    resent.copies += records.length;
    if (!resent.topics.includes(to.topic)) resent.topics.push(to.topic);
  }

  /** A dry run only checks the sizes. */
  async #send(topic: string, records: readonly OutgoingRecord[]): Promise<void> {
    const { client, isDryRun } = this.#options;
    const configs = await entryOf(this.#configs, topic, () => visibleTopicConfigs(client, topic));
    const bytesMax = Number(configs.get('max.message.bytes') ?? Number.POSITIVE_INFINITY);
    const compression = compressionOfCopies(records, bytesMax);
    // The producer would store the records before it, in every run.
    if (!records.every((record) => fitsAlone(record, bytesMax, compression)))
      throw new Error(`A record is too large for topic ${topic}, even with gzip: raise its max.message.bytes`);
    if (isDryRun) return;
    const producer = await entryOf(this.#producers, `${topic} ${compression?.codec}`, () =>
      Producer.open(client, topic, compression),
    );
    this.inDoubt = records.length;
    await producer.send(records);
    this.inDoubt = 0;
  }
}
