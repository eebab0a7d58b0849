/** A mirrored topic with gaps and a sparse batch, a promoted topic, and a group that still follows its source. */
import { withClient } from '../../src/cli/connection-options.ts';
import type { KafkaClient } from '../../src/client/kafka-client.ts';
import {
  readGroupOffsets,
  readGroupState,
  setGroupState,
  storeGroupOffsets,
} from '../../src/client/mirror/group-offsets.ts';
import { forceTopic } from '../../src/client/mirror/promote-topic.ts';
import { createTopic } from '../../src/client/topics.ts';
import { gapBatches } from '../../src/kafka-protocol/copied-batches.ts';
import { ErrorCode, errorName } from '../../src/kafka-protocol/error-codes.ts';
import { offsetFetchApi } from '../../src/kafka-protocol/messages/offset-fetch.ts';
import { produceApi } from '../../src/kafka-protocol/messages/produce.ts';
import { writeBatchHeader } from '../../src/kafka-protocol/record-batch.ts';
import { encodeRecordBatch } from '../../src/kafka-protocol/records.ts';
import { MIRROR_CONFIG } from '../../src/std/mirror-configs.ts';
import { ask } from './known-data.ts';

const PARTS = ['first', 'last'] as const;
const SOURCE_TOPIC_ID = 'c291cmNlLXRvcGljLWlkLg';
const START = 2 ** 32 + 5;
const TIME_MS = 1_765_000_200_000;

export function writeMirrors(port: number, part: (typeof PARTS)[number]): Promise<void> {
  return withClientAt(port, async (client) => {
    const [mirrored, promoted] = [`mirrored-${part}`, `promoted-${part}`];
    const configs = [{ name: MIRROR_CONFIG.topicId, value: SOURCE_TOPIC_ID }];
    const copies = [
      ...gapBatches(0, START),
      batchOf(START, 2, 4),
      ...gapBatches(START + 4, START + 7),
      batchOf(START + 7, 1, 1),
    ];
    for (const topic of [mirrored, promoted]) {
      await createTopic(client, topic, { configs });
      await store(client, topic, Buffer.concat(copies), SOURCE_TOPIC_ID);
    }
    await forceTopic(client, promoted);
    await store(client, promoted, batchOf(0, 1, 1), '');
    await setGroupState(client, mirrored, 'following');
    const offsets = [{ topic: mirrored, partition: 0, offset: START + 1, metadata: part }];
    await storeGroupOffsets(client, mirrored, 'following', offsets);
  });
}

/** The groups, and who is kept out. The records and configs are read with those of all topics. */
export function readMirrors(port: number): Promise<unknown[]> {
  return withClientAt(port, (client) =>
    Promise.all(
      PARTS.map(async (part) => {
        const name = `mirrored-${part}`;
        const { offsets } = await readGroupOffsets(client, name);
        const topics = [{ name, partitionIndexes: [0] }];
        const codes = [
          (await ask(port, offsetFetchApi, 7, { groupId: name, topics })).errorCode,
          await produce(client, name, batchOf(0, 1, 1), ''),
          await produce(client, `promoted-${part}`, batchOf(START + 9, 1, 1), SOURCE_TOPIC_ID),
        ];
        return { state: await readGroupState(client, name), offsets, rejections: codes.map(errorName) };
      }),
    ),
  );
}

/** The records have the first of the batch's offsets. */
function batchOf(baseOffset: number, recordCount: number, offsets: number): Uint8Array {
  const bytes = encodeRecordBatch(
    Array.from({ length: recordCount }, (_, at) => ({ timestamp: TIME_MS, value: Buffer.from(`${baseOffset + at}`) })),
  );
  const times = { baseTimestamp: TIME_MS, maxTimestamp: TIME_MS };
  writeBatchHeader(bytes, { baseOffset, recordCount, lastOffsetDelta: offsets - 1, ...times });
  return bytes;
}

async function store(...request: Parameters<typeof produce>): Promise<void> {
  const code = await produce(...request);
  if (code !== ErrorCode.NONE) throw new Error(`Topic ${request[1]} rejects records with ${errorName(code)}`);
}

async function produce(client: KafkaClient, name: string, records: Uint8Array, mirrorOf: string): Promise<number> {
  const { responses } = await client.askLeader(name, 0, {
    api: produceApi,
    maxVersion: 9,
    body: { acks: -1, timeoutMs: 10_000, topicData: [{ name, partitionData: [{ index: 0, records, mirrorOf }] }] },
    codeOf: (response) => response.responses[0]?.partitionResponses[0]?.errorCode,
  });
  return responses[0]!.partitionResponses[0]!.errorCode;
}

function withClientAt<T>(port: number, use: (client: KafkaClient) => Promise<T>): Promise<T> {
  return withClient({ bootstrapServer: [{ host: '127.0.0.1', port }], timeout: 30 }, use);
}
