/** A producer that starts on the target before the promotion. Once it gets in, that broker must reject copies. */
import type { Connection } from '../../../../src/client/connection.ts';
import { gapBatches } from '../../../../src/kafka-protocol/copied-batches.ts';
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { produceApi } from '../../../../src/kafka-protocol/messages/produce.ts';
import { encodeRecordBatch } from '../../../../src/kafka-protocol/records.ts';
import { Violation } from '../../raft-oracle.ts';
import { RoutedConnection, type VirtualClient } from '../virtual-client.ts';
import { OWN_KEY } from './mirror-oracle.ts';
import { MIRRORED, SOURCE_TOPIC_ID } from './mirror-plan.ts';

const PAUSE_MS_MAX = 400;
const TIMEOUT_MS = 1_000;

/** It goes on until `isDone`, which is told whether it has got in. */
export async function produceEarly(client: VirtualClient, isDone: (isIn: boolean) => boolean): Promise<void> {
  const { random, time } = client.options;
  const leader = RoutedConnection.toLeader(client, MIRRORED, 0);
  for (let isIn = false; !isDone(isIn); await client.sleep(random.below(PAUSE_MS_MAX))) {
    const connection = await leader.get();
    const record = { timestamp: time.wallMs(), key: Buffer.from(OWN_KEY), value: Buffer.from('{}') };
    const result = connection && (await produce(connection, encodeRecordBatch([record]), ''));
    if (result?.errorCode === ErrorCode.NONE) {
      const next = result.baseOffset + 1;
      const copied = await produce(connection!, Buffer.concat([...gapBatches(next, next + 1)]), SOURCE_TOPIC_ID);
      if (copied?.errorCode === ErrorCode.NONE) throw new Violation(`${MIRRORED}-0 takes a copy after its promotion`);
      isIn = true;
    } else if (result?.errorCode !== ErrorCode.POLICY_VIOLATION) leader.lose();
  }
  leader.close();
  client.close();
}

async function produce(connection: Connection, records: Uint8Array, mirrorOf: string) {
  const topicData = [{ name: MIRRORED, partitionData: [{ index: 0, records, mirrorOf }] }];
  const asked = connection.request(produceApi, 9, { acks: -1, timeoutMs: TIMEOUT_MS, topicData }, 2 * TIMEOUT_MS);
  return (await asked.catch(() => undefined))?.responses[0]?.partitionResponses[0];
}
