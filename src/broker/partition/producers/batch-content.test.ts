import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { encodeRecordBatch } from '../../../kafka-protocol/records.ts';
import { crc32c } from '../../../std/crc32c.ts';
import { decodeProducers, encodeProducers } from '../partition-checkpoint.ts';
import { decodeBatchesInPieces, decodePartitionCommand } from '../partition-command.ts';
import { digestOf } from './batch-content.ts';
import { encodeDigestedHeader } from './digested-batches.ts';
import { ProducerStates } from './producer-states.ts';

const MUST_ABORT = ErrorCode.TRANSACTION_ABORTABLE;
const DOUBTED = ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER;

class Partition {
  states = new ProducerStates();
  offset = 0;

  /** The offset of the batch, or its error code as text. */
  write(sequence: number, digest: number | undefined, { count = 1, epoch = 0, mayRewind = false, number = 0 } = {}) {
    const content = digest === undefined ? undefined : { digest, mayRewind };
    const batch = { producerId: 7, producerEpoch: epoch, baseSequence: sequence, lastOffsetDelta: count - 1, content };
    const verdict = this.states.check(batch, false, number);
    if (verdict.kind === 'refused') return `${verdict.errorCode}`;
    if (verdict.kind === 'duplicate') return verdict.original.baseOffset;
    this.states.didAppend(batch, this.offset, -1, 0, number);
    this.offset += count;
    return this.offset - count;
  }

  endTransaction(number: number) {
    const at = { offset: this.offset, timeMs: 0 };
    this.states.noteTransaction({ producerId: 7, producerEpoch: 0 }, at, { openNumber: 0, endedNumber: number });
  }
}

describe('the digest of a batch', () => {
  it('is the checksum of its records, whatever its header says', async () => {
    const values = fc.array(fc.uint8Array({ maxLength: 300 }), { minLength: 1, maxLength: 5 });
    await fc.assert(
      fc.property(values, fc.nat(), fc.nat(), (each, timestamp, baseSequence) => {
        const batchAt = (timestamp: number, baseSequence: number) =>
          encodeRecordBatch(
            each.map((value) => ({ timestamp, value })),
            { producerId: 1, producerEpoch: 0, baseSequence },
          );
        expect(digestOf(batchAt(timestamp, baseSequence))).toBe(crc32c(batchAt(0, 0).subarray(61)));
      }),
    );
  });
});

describe('a batch with a digest', () => {
  it('is a duplicate only if sequence, count and content match', () => {
    const partition = new Partition();
    expect(partition.write(0, 111, { count: 2 })).toBe(0);
    expect(partition.write(0, 111, { count: 2 })).toBe(0);
    expect(partition.write(0, 222, { count: 2 })).toBe(2);
    expect(partition.write(0, 111, { count: 3 })).toBe(4);
    expect(partition.write(0, 111, { count: 2 })).toBe(0);
  });

  it('is stored again at another sequence, so that ON, OFF, ON ends with ON', () => {
    const partition = new Partition();
    expect([partition.write(0, 1), partition.write(1, 0), partition.write(2, 1)]).toEqual([0, 1, 2]);
  });

  it('may begin anywhere and leave gaps, but not come from an older epoch', () => {
    const partition = new Partition();
    expect([partition.write(40, 1), partition.write(90, 2), partition.write(5, 3, { epoch: 1 })]).toEqual([0, 1, 2]);
    expect(partition.write(91, 4)).toBe(`${ErrorCode.INVALID_PRODUCER_EPOCH}`);
  });

  it('follows its producer when kafkajs wraps the sequence to 0 early', () => {
    const partition = new Partition();
    expect([partition.write(2 ** 31 - 9, 1, { count: 8 }), partition.write(0, 2)]).toEqual([0, 8]);
  });

  it('goes back before the newest batch only when its gateway confirms that', () => {
    const partition = new Partition();
    for (let sequence = 0; sequence < 7; sequence++) partition.write(sequence, sequence);
    expect([partition.write(0, 0), partition.write(5, 99)]).toEqual([`${DOUBTED}`, `${DOUBTED}`]);
    expect([partition.write(0, 0, { mayRewind: true }), partition.write(1, 1)]).toEqual([7, 8]);
  });

  it('is not mistaken for a retry of a batch without a digest', () => {
    const partition = new Partition();
    expect([partition.write(0, undefined), partition.write(0, 5)]).toEqual([0, 1]);
  });

  it('keeps the strict sequence rule for other clients', () => {
    const partition = new Partition();
    expect([partition.write(0, undefined), partition.write(2, undefined)]).toEqual([0, `${DOUBTED}`]);
  });

  it('makes a transaction abort when it reuses a sequence, and lets the next one begin there', () => {
    const partition = new Partition();
    expect([partition.write(0, 1, { number: 3 }), partition.write(0, 1, { number: 3 })]).toEqual([0, 0]);
    expect(partition.write(0, 2, { number: 3, mayRewind: true })).toBe(`${MUST_ABORT}`);
    partition.endTransaction(3);
    expect(partition.write(0, 2, { number: 4 })).toBe(1);
  });

  it('does not carry over from an ended transaction into the next without confirmation', () => {
    const partition = new Partition();
    partition.write(0, 1, { number: 3 });
    partition.endTransaction(3);
    expect(partition.write(0, 1, { number: 4 })).toBe(`${DOUBTED}`);
    expect(partition.write(0, 1, { number: 4, mayRewind: true })).toBe(1);
  });

  it('gets the same verdict after a checkpoint', async () => {
    const digest = fc.option(fc.constantFrom(0, 1, 0xffff_ffff), { nil: undefined });
    const write = fc.tuple(
      fc.nat(4),
      digest,
      fc.record({ count: fc.integer({ min: 1, max: 2 }), mayRewind: fc.boolean() }),
    );
    await fc.assert(
      fc.property(fc.array(write, { maxLength: 20 }), (writes) => {
        const [running, restarted] = [new Partition(), new Partition()];
        for (const each of writes) {
          restarted.states = decodeProducers(encodeProducers(restarted.states));
          expect(restarted.write(...each)).toBe(running.write(...each));
        }
      }),
    );
  });
});

describe('the command for digested batches', () => {
  it('has fixed bytes', () => {
    const header = encodeDigestedHeader({
      timeMs: 5,
      numbers: [9],
      contents: [{ digest: 0xa1b2c3d4, mayRewind: true }],
    });
    expect(Buffer.from(header).toString('hex')).toBe(
      '0028' + '0000000000000005' + '00000001' + '0000000000000009' + '03a1b2c3d4',
    );
  });

  it('reads the same from pieces and from one buffer', async () => {
    const content = fc.record({ digest: fc.integer({ min: 0, max: 2 ** 32 - 1 }), mayRewind: fc.boolean() });
    const rows = fc.array(fc.tuple(fc.maxSafeNat(), fc.option(content, { nil: undefined })), { minLength: 1 });
    await fc.assert(
      fc.property(rows, (each) => {
        const header = { timeMs: 3, numbers: each.map(([number]) => number), contents: each.map(([, what]) => what) };
        const batches = each.map(() => encodeRecordBatch([{ timestamp: 0, value: null }]));
        const pieces = [encodeDigestedHeader(header), ...batches];
        expect(decodeBatchesInPieces(pieces)).toMatchObject({ ...header, batches });
        expect(decodePartitionCommand(Buffer.concat(pieces))).toMatchObject({
          ...header,
          batches: Buffer.concat(batches),
        });
      }),
    );
  });
});
