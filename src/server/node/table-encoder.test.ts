import { createHash } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { getPriority, tmpdir } from 'node:os';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { afterAll, describe, expect, it } from 'vitest';
import { NO_ORIGINS } from '../../iceberg/column-origins.ts';
import { TableError } from '../../iceberg/table-error.ts';
import type { TableSchema } from '../../iceberg/table-schema.ts';
import { Codec } from '../../kafka-protocol/compression.ts';
import { encodeRecordBatch } from '../../kafka-protocol/records.ts';
import type { EncodeTask } from '../../modules/lake/export/encoder.ts';
import { initialColumns } from '../../modules/lake/export/encoding/initial-columns.ts';
import { InlineEncoder } from '../../modules/lake/export/encoding/inline-encoder.ts';
import { pageCompression } from '../../modules/lake/export/encoding/page-codec.ts';
import { rejectFingerprint } from '../../modules/lake/export/reject-fingerprint.ts';
import { NodeThread } from '../../node/node-thread.ts';
import { createTableEncoder } from './table-encoder.ts';

const schema: TableSchema = {
  type: 'struct',
  'schema-id': 0,
  fields: [...initialColumns('json'), { id: 9, name: 'n', required: false, type: 'long' }],
};

/** Without `_kafka_rest`, values that do not fit are rejects. */
const origins = { ...NO_ORIGINS, dropped: [{ id: 99, name: '_kafka_rest' }] };

function taskOf(count: number, move = (bytes: Uint8Array) => bytes): EncodeTask {
  const records = Array.from({ length: count }, (_, index) => ({
    timestamp: index,
    key: Buffer.from(`key ${index}`),
    value: index % 10 === 0 ? Buffer.from('"no object"') : Buffer.from(`{"n":${index}}`),
  }));
  const compression = { codec: Codec.zstd, compress: pageCompression.compress };
  const batches = [encodeRecordBatch(records), encodeRecordBatch(records, { baseOffset: count, compression })].map(
    move,
  );
  const slices = [{ partition: 2, from: 1, to: 2 * count - 1, batches }];
  const [key, value] = [Buffer.from('key 10'), Buffer.from('"no object"')];
  const reject = { partition: 2, offset: 10, timestampMs: 10, key, value, headers: Uint8Array.of(0) };
  return {
    mode: 'json',
    schema,
    origins,
    partitionSpec: 'day',
    slices,
    rejected: new Set([rejectFingerprint(reject)]),
  };
}

/** With a hash in the place of bytes, which may be views of any kind. */
function plain(value: unknown): unknown {
  if (value instanceof Uint8Array) return createHash('sha256').update(Buffer.from(value)).digest('hex');
  if (value instanceof Map || value instanceof Set) return [...value].map(plain);
  if (Array.isArray(value)) return value.map(plain);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([name, item]) => [name, plain(item)]));
}

describe('createTableEncoder()', () => {
  const encoder = createTableEncoder();
  afterAll(() => encoder.close());

  it('produces the same result in a thread as inline, without modifying the batches', async () => {
    const inline = new InlineEncoder();
    const task = taskOf(2000);
    const before = plain(task);
    const [result, same] = await Promise.all([encoder.encode(task), encoder.encode(task)]);
    const expected = await inline.encode(task);
    expect(plain(result)).toEqual(plain(expected));
    expect(plain(same)).toEqual(plain(result));
    expect(plain(task)).toEqual(before);

    if (result.kind !== 'files') throw new Error(result.kind);
    expect(result.rejects).toHaveLength(398);
    const files = result.files.map(({ content }) => Buffer.concat(content));
    expect(plain(await encoder.merge(schema, files))).toEqual(plain(await inline.merge(schema, files)));
  });

  it('reads batches on shared memory', async () => {
    const share = (bytes: Uint8Array) => {
      const shared = new Uint8Array(new SharedArrayBuffer(bytes.length));
      shared.set(bytes);
      return shared;
    };
    expect(plain(await encoder.encode(taskOf(300, share)))).toEqual(plain(await encoder.encode(taskOf(300))));
  });

  it('runs at a lower priority than the other threads', async ({ skip }) => {
    skip(process.platform !== 'linux', 'Only Linux has a priority for each thread');
    const own = getPriority();
    await encoder.encode(taskOf(1));
    const priorities = readdirSync('/proc/self/task').map((thread) => {
      const fields = readFileSync(`/proc/self/task/${thread}/stat`, 'latin1').split(') ')[1]!.split(' ');
      return Number(fields[16]);
    });
    expect(priorities).toContain(Math.min(19, own + 10));
    expect(getPriority()).toBe(own);
  });

  it('passes errors on, and preserves the type of table errors', async () => {
    const fields = schema.fields.map((field) => ({ ...field, required: true }));
    await expect(encoder.encode({ ...taskOf(1), schema: { ...schema, fields } })).rejects.toThrow(TableError);
    const missing = [{ partition: 0, from: 0, to: 1, batches: [] }];
    await expect(encoder.encode({ ...taskOf(1), slices: missing })).rejects.toThrow(
      'Offset 0 of partition 0 is missing',
    );
  });
});

describe('NodeThread', () => {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-thread-'));
  afterAll(() => rmSync(directory, { recursive: true, force: true }));

  /** A thread that throws outside of any call for "crash", says nothing for "hang", and else answers with its id. */
  function threadOf(): NodeThread {
    const program = join(directory, 'program.cjs');
    const source = `const { parentPort, threadId } = require('node:worker_threads');
      parentPort.on('message', ({ body }) => {
        if (body === 'crash') throw new Error('no luck');
        const message = { body: threadId, lengths: new Float64Array(0), copied: new ArrayBuffer(0), whole: [] };
        if (body !== 'hang') parentPort.postMessage({ kind: 'answered', message });
      });`;
    writeFileSync(program, source);
    return new NodeThread(() => new Worker(program));
  }
  const say = (body: string) => ({ body, bytes: [] });

  it('rejects the call in which its program crashed, and answers the next one from a new thread', async () => {
    const thread = threadOf();
    const [first, crash, next, last] = await Promise.allSettled(
      ['a', 'crash', 'b', 'c'].map((body) => thread.call(say(body))),
    );
    expect(crash).toMatchObject({ status: 'rejected', reason: { message: 'The thread ended: no luck' } });
    const ids = [first, next, last].map((call) => call?.status === 'fulfilled' && call.value.body);
    expect(ids).toEqual([ids[0], ids[1], ids[1]]);
    expect(ids[0]).not.toBe(ids[1]);
    await thread.close();
  });

  it('rejects pending and later calls when it is closed', async () => {
    const thread = threadOf();
    await thread.call(say('a'));
    const calls = ['hang', 'b'].map((body) => thread.call(say(body)));
    const settled = Promise.allSettled(calls);
    await thread.close();
    for (const call of [...(await settled), ...(await Promise.allSettled([thread.call(say('c'))]))]) {
      expect(call).toMatchObject({ status: 'rejected', reason: { message: 'The thread is closed' } });
    }
  });
});
