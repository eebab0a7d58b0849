import type { Canary } from './canaries.ts';

const LINE = 'src/broker/partition/validation-line.ts';
const ADMISSION = 'src/broker/partition/batch-admission.ts';
const DELAYED = { harness: 'story', story: 'delayedRecompression' } as const;
const SWITCHED = { harness: 'story', story: 'switchedCodecs' } as const;

export const CONFIG_CANARIES: readonly Canary[] = [
  {
    name: 'overtakes-recompression',
    bug: 'A batch that needs no recompression is stored ahead of an earlier one that is in the thread',
    file: LINE,
    find: 'if (outcome !== undefined && this.isEmpty) return',
    replace: 'if (outcome !== undefined) return',
    ...DELAYED,
  },
  {
    name: 'compressed-batch-unvalidated',
    bug: "A compressed batch with a wrong offset delta is stored, and hides other producers' records",
    file: ADMISSION,
    find: 'validatesCompressed: this.#options.validatesCompressed,',
    replace: '',
    harness: 'story',
    story: 'faultyBatches',
  },
  {
    name: 'large-batch-unvalidated',
    bug: 'A batch that expands too far for the event loop is accepted instead of going to the thread',
    file: 'src/broker/partition/recompression/inline-inspector.ts',
    find: 'return walkedBytes === undefined ? undefined : inspection;',
    replace: 'return inspection;',
    harness: 'story',
    story: 'faultyBatches',
  },
  {
    name: 'recompressed-in-later-term',
    bug: 'A batch that was in the thread while its broker lost and regained the leadership is stored after its retry',
    file: LINE,
    find: 'if (term !== this.#options.ledTerm()) return NOT_LEADER;',
    replace: '',
    also: [{ file: ADMISSION, find: 'if (!isLeader) this.#line?.refuseWaiting(', replace: 'void (' }],
    ...DELAYED,
  },
  {
    name: 'recompressed-after-abort',
    bug: "The time in the thread does not count as waiting, so a batch joins its producer's next transaction",
    file: LINE,
    find: 'waitingSinceMs };',
    replace: 'waitingSinceMs: nowMs };',
    ...DELAYED,
  },
  {
    name: 'oversized-retry-refused',
    bug: 'The retry of a stored batch is too large with the new codec, so its producer splits it and stores it again',
    file: LINE,
    find: 'if (isStored) return',
    replace: 'if (false) return',
    ...DELAYED,
  },
  {
    name: 'oversized-retry-judged-early',
    bug: 'An oversized retry counts as a new batch while its first try is still in flight',
    file: ADMISSION,
    find: 'if (!this.#log.isReady || this.#queue.pendingBytes + this.#transactions.waitingBytes > 0) return undefined;',
    replace: '',
    ...DELAYED,
  },
  {
    name: 'failed-thread-overtaken',
    bug: 'Batches are stored after an earlier one was rejected because the thread died, and so ahead of its retry',
    file: LINE,
    find: 'this.#refuseFrom(this.#waiting.indexOf(waiting), failure);',
    replace: 'waiting.outcome = failure;',
    ...DELAYED,
  },
  {
    name: 'recompression-drops-producer',
    bug: "A recompressed batch loses its producer id, and so its place in the producer's sequence",
    file: 'src/kafka-protocol/record-batch.ts',
    find: 'view.setInt16(CRC_START, (batch.attributes & ~CODEC_MASK) | codec);',
    replace:
      'view.setInt16(CRC_START, (batch.attributes & ~CODEC_MASK) | codec); if (!batch.isTransactional) setInt64(view, 43, -1);',
    ...SWITCHED,
  },
  {
    name: 'recompression-drops-transaction',
    bug: 'A recompressed batch loses its transactional flag',
    file: 'src/kafka-protocol/record-batch.ts',
    find: '(batch.attributes & ~CODEC_MASK) | codec',
    replace: 'codec',
    ...SWITCHED,
  },
  {
    name: 'recompressed-memory-leaks',
    bug: 'A recompressed batch that is rejected stays in the memory pool, until the thread pauses for good',
    file: LINE,
    find: 'this.#hold(-heldBytes);',
    replace: 'if (result.errorCode === 0) this.#hold(-heldBytes);',
    ...SWITCHED,
  },
];
