import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ErrorCode } from '../kafka-protocol/error-codes.ts';
import { type BatchHeader, NOT_STORED, type OutboxBatch, PartitionOutbox } from './partition-outbox.ts';

interface Entry {
  readonly recordCount: number;
  isAbandoned?: boolean;
  outcome?: string;
}
type Batch = OutboxBatch & BatchHeader & { readonly entries: Entry[] };

/** An outbox, and a partition with Kafka's rules for one producer. */
function stage() {
  const stored: Batch[] = [];
  const sent: Batch[] = [];
  const state = { recordsMax: 100, nowMs: 0 };
  const outbox = new PartitionOutbox<Entry, Batch>({
    ownsEpoch: true,
    pack(candidates, header) {
      const entries = [...candidates];
      const recordCount = entries.reduce((sum, entry) => sum + entry.recordCount, 0);
      return { ...header, entries, entryCount: entries.length, recordCount, doubts: 0 };
    },
    isAbandoned: (entry) => entry.isAbandoned === true,
    fail: (entry, outcome) => Object.assign(entry, { outcome }),
  });
  outbox.identity = { producerId: 1, producerEpoch: 0 };

  function append(batch: Batch): number {
    if (batch.recordCount > state.recordsMax) return ErrorCode.MESSAGE_TOO_LARGE;
    if (batch.producerEpoch < (stored.at(-1)?.producerEpoch ?? 0)) return ErrorCode.INVALID_PRODUCER_EPOCH;
    const ofEpoch = stored.filter(({ producerEpoch }) => producerEpoch === batch.producerEpoch);
    if (ofEpoch.some((each) => each.baseSequence === batch.baseSequence && each.recordCount === batch.recordCount))
      return ErrorCode.NONE;
    if (batch.baseSequence !== ofEpoch.reduce((sum, each) => sum + each.recordCount, 0))
      return ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER;
    stored.push(batch);
    return ErrorCode.NONE;
  }

  function send(fate: 'answered' | 'lost request' | 'lost response') {
    outbox.review(state.nowMs);
    if (outbox.isEmpty) return;
    const batch = outbox.batch();
    const result = fate === 'lost request' ? undefined : append(batch);
    const code = fate === 'answered' ? result! : ErrorCode.NETWORK_EXCEPTION;
    if (fate === 'lost request') sent.push(batch);
    if (!NOT_STORED.includes(code)) batch.doubts++;
    if (code === ErrorCode.NONE) for (const entry of outbox.stored(state.nowMs)) entry.outcome = 'stored';
    else if (!outbox.recover(code, new Error()) && fate === 'answered') outbox.failDoubted(new Error());
  }

  const deliverLate = (at: number) => sent.splice(at % (sent.length || 1), 1).map(append);
  return { outbox, state, send, deliverLate, log: () => stored.flatMap(({ entries }) => entries) };
}

test('an outbox stores entries once and in order, and reports true outcomes, while requests get lost and limits change', async () => {
  const kinds = fc.constantFrom(
    'add',
    'add',
    'add',
    'answered',
    'answered',
    'lost request',
    'lost response',
    'late',
    'limit',
    'abandon',
    'idle',
  );
  const property = fc.property(fc.array(fc.tuple(kinds, fc.nat(5)), { minLength: 60, maxLength: 120 }), (steps) => {
    const { outbox, state, send, deliverLate, log } = stage();
    const entries: Entry[] = [];
    for (const [kind, number] of steps) {
      if (kind === 'add') outbox.add(entries[entries.push({ recordCount: 1 + (number % 2) }) - 1]!);
      else if (kind === 'late') deliverLate(number);
      else if (kind === 'limit') state.recordsMax = number;
      else if (kind === 'idle') state.nowMs += 100_000;
      else if (kind !== 'abandon') send(kind);
      else {
        Object.assign([...outbox.entries()][number] ?? {}, { isAbandoned: true });
        outbox.dropIfAbandoned();
      }
    }
    for (let left = 1000; left > 0 && !outbox.isEmpty; left--) send('answered');
    for (const _ of steps) deliverLate(0);
    const places = log().map((entry) => entries.indexOf(entry));
    expect(places).toEqual([...new Set(places)].sort((a, b) => a - b));
    const untrue = entries.filter(
      ({ outcome }, at) => outcome !== 'unknown' && outcome !== (places.includes(at) ? 'stored' : 'not-stored'),
    );
    expect(untrue).toEqual([]);
  });
  await fc.assert(property, { numRuns: 2000 });
});

test('an entry that is too large fails alone, even if the first response to its batch was lost', () => {
  const { outbox, send } = stage();
  const entries: Entry[] = [1, 1, 500, 1].map((recordCount) => ({ recordCount }));
  for (const entry of entries) outbox.add(entry);
  send('lost response');
  while (!outbox.isEmpty) send('answered');
  expect(entries.map(({ outcome }) => outcome)).toEqual(['stored', 'stored', 'not-stored', 'stored']);
});

test('an outbox asks for another producer id when it has run out of epochs', () => {
  const { outbox, send } = stage();
  outbox.identity = { producerId: 1, producerEpoch: 2 ** 15 - 2 };
  outbox.add({ recordCount: 1 });
  send('lost response');
  outbox.failAll(new Error());
  expect(outbox.identity).toBeUndefined();
});
