/** Faulty compressed batches are pipelined between sound ones. The large ones are validated in the worker thread. */
import { Codec } from '../../../../src/kafka-protocol/compression.ts';
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { misnumberedBatch } from '../../../support/misnumbered-batch.ts';
import { playScenes, type TransactionScene } from '../transaction-scene.ts';
import { batchOf, send } from './codec-batches.ts';

const LARGE_BYTES = 300_000;

export function faultyBatches(seed: number): Promise<void> {
  return playScenes(seed, { misnumbered });
}

async function misnumbered(scene: TransactionScene): Promise<void> {
  const connection = await scene.connect(scene.name);
  const produce = (batch: Uint8Array) => send(connection, scene.name, batch);
  await Promise.all([
    scene.expect('A large batch', produce(batchOf(1, Codec.lz4, {}, LARGE_BYTES))),
    scene.expect('A small faulty batch', produce(misnumberedBatch(Codec.snappy, 10)), ErrorCode.INVALID_RECORD),
    scene.expect('A small batch', produce(batchOf(2, Codec.snappy))),
    scene.expect('A large faulty batch', produce(misnumberedBatch(Codec.lz4, LARGE_BYTES)), ErrorCode.INVALID_RECORD),
    scene.expect('An uncompressed batch', produce(batchOf(3, Codec.none))),
  ]);
  await scene.expectValues([1, 2, 3]);
}
