/** Reads what `flotilla schemas import` copies: a registry, its topic, or a file. */
import { parse } from 'dot-properties';
import { httpRegistry } from '../../../admin-api/http-registry.ts';
import { RegistryClient, type SourceContent } from '../../../admin-api/registry-client.ts';
import { readPartitions } from '../../../client/consumer/read-partitions.ts';
import type { KafkaClient } from '../../../client/kafka-client.ts';
import { readRegistry } from '../../../client/schemas/read-registry.ts';
import { readSchemasTopic } from '../../../client/schemas/read-schemas-topic.ts';
import { partitionsOf } from '../../../client/topic-partition.ts';
import type { LogRecord } from '../../../kafka-protocol/records.ts';
import { readTextFile } from '../../../node/disk/read-text-file.ts';
import { httpClientWith } from '../../../node/http/http-client-with.ts';
import { messageOf } from '../../../std/message-of.ts';
import { consumeRanges } from '../consume-ranges.ts';
import { progressMeter } from '../progress-meter.ts';

export interface ImportSource {
  readonly from?: string;
  readonly fromConfig?: string;
  readonly fromTopic?: string;
  readonly fromFile?: string;
  readonly timeout: number;
}

export function readImportSource(client: KafkaClient, source: ImportSource): Promise<SourceContent> | SourceContent {
  if (source.fromTopic !== undefined) return readSchemasTopic(recordsOf(client, source.fromTopic));
  return source.fromFile === undefined ? readUrl(client, source) : readFile(source.fromFile);
}

export function omittedSettings({ unsupported }: SourceContent): string[] {
  return [...(unsupported ?? [])].flatMap(([subject, names]) => {
    const config = subject === '' ? 'The global config' : `The config of subject ${subject}`;
    return names.length === 0 ? [] : `${config} is copied without ${names.join(', ')}, which Flotilla does not support`;
  });
}

async function readUrl(client: KafkaClient, { from = '', fromConfig, timeout }: ImportSource): Promise<SourceContent> {
  const address = from.includes('://') ? from : `http://${from}`;
  if (!URL.canParse(address) || !/^https?:/.test(address))
    throw new Error('--from must be a URL such as http://registry:8081');
  const { origin, pathname, username, password } = new URL(address);
  const given = Object.entries(fromConfig === undefined ? {} : parse(readTextFile(fromConfig)));
  const properties = Object.fromEntries(
    given.map(([name, value]) => [name.replace(/^schema\.registry\./, ''), `${value}`.trim()]),
  );
  const http = httpClientWith(properties);
  const transport = httpRegistry(http, {
    urls: [origin + pathname.replace(/\/+$/, '')],
    userInfo: username === '' ? properties['basic.auth.user.info'] : decodeURIComponent(`${username}:${password}`),
    token: properties['bearer.auth.token'],
    timeoutMs: timeout * 1000,
  });
  const meter = progressMeter(client.clock);
  try {
    return await readRegistry(new RegistryClient(transport), (done, total) => meter(`Reading ${origin}`, done, total));
  } catch (error) {
    throw new Error(`${origin} cannot be read. ${messageOf(error)}`);
  } finally {
    http.close();
  }
}

async function* recordsOf(client: KafkaClient, topic: string): AsyncGenerator<LogRecord> {
  const partitions = await partitionsOf(client, topic);
  const isolation = 'read_committed';
  const ranges = (await consumeRanges(client, partitions, { isolation })).filter(({ from, to }) => from < to!);
  if (ranges.length === 0) throw new Error(`Topic ${topic} is empty`);
  if (ranges.length > 1) throw new Error(`Topic ${topic} has records in several partitions, so their order is unknown`);
  for await (const { records, problem } of readPartitions(client, ranges, { isolation })) {
    if (problem !== undefined) throw new Error(problem);
    yield* records;
  }
}

function readFile(path: string): SourceContent {
  const text = readTextFile(path);
  try {
    const { versions, settings = [], nextId } = JSON.parse(text) as SourceContent;
    if (
      [versions, settings].every(
        (list) => Array.isArray(list) && list.every((item) => typeof item?.subject === 'string'),
      )
    ) {
      return { versions, settings, nextId };
    }
  } catch {}
  throw new Error(`${path} is not the output of flotilla schemas export`);
}
