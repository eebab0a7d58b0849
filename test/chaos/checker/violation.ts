/** Violation kinds and their collector. */

export const VIOLATIONS = {
  'lost-write': 'An acknowledged record is missing although later ones of its partition were read',
  unseen: 'An acknowledged record at the end of its partition was never read',
  duplicate: 'A record was duplicated although it was sent idempotently or only once',
  'inconsistent-offsets': 'Two records were seen at one offset',
  G1a: 'A record was read whose send had certainly failed',
  'never-sent': 'A record was read that nobody sent',
  'int-nonmonotonic-poll': 'Offsets within one poll do not increase',
  'int-poll-skip': 'Within one poll an existing record is left out',
  'nonmonotonic-poll': 'A consumer without a new assignment was given an offset again',
  'poll-skip': 'A consumer without a new assignment was not given an existing record',
  'int-nonmonotonic-send': 'Records of one request got offsets in another order',
  'nonmonotonic-send': 'A later send of one process got a lower offset than an earlier one',
  'sequence-reordered': "An idempotent producer's batches were reordered",
  'sequence-hole': 'A batch of an idempotent producer is in the log although one before it is not',
  'realtime-order': 'A send landed at or below an offset that was known before the send began',
  'offset-gap': 'A partition has an offset gap',
  'high-watermark-regression': 'A client saw a high watermark go back',
  'stale-end-offset': 'ListOffsets gave an end below what was known before it was asked',
  'committed-offset-back': 'A committed offset was read that is below one known before',
  'committed-offset-phantom': 'A committed offset was read that nobody had tried to commit',
  'group-skip': 'A consumer group left out an existing record',
  'group-rewind': 'A group resumed before its committed offset',
  'ack-without-quorum': 'A record was acknowledged while no majority of the brokers could take part',
  'false-out-of-range': 'An existing offset was reported as out of range',
  'corrupt-read': 'A batch with a wrong checksum was served',
  'deleted-read': 'A record was read after its deletion was confirmed',
  resurrected: 'A record that a deleted topic had acknowledged or rejected was read from the recreated topic',
  'not-exported': 'The table of an exported topic has no row for a record of the topic',
  'exported-twice': 'The table of an exported topic has several rows for one offset',
  'exported-wrong': 'An exported table and its topic have different records at one offset',
  'dirty-read': 'A read_committed consumer got an aborted, uncommitted or duplicate record',
  'torn-transaction': 'A read returned only part of a transaction',
  'lost-transaction': 'Nothing was read of a transaction whose commit was acknowledged',
  'zombie-commit': 'A producer committed after a newer one had taken its transactional id',
  'not-once': "A group's transactions did not process each input up to its committed offset exactly once",
  'lost-last-value': 'A reader of a compacted topic did not end with the last committed value of a key',
  'undeleted-key': 'A reader of a compacted topic ended with a value for a deleted key',
  'sequence-broken':
    'An idempotent producer whose batches had all been acknowledged was told that its next one is out of order',
} as const;

export type ViolationKind = keyof typeof VIOLATIONS;

export interface Violation {
  readonly kind: ViolationKind;
  readonly detail: string;
  /** Index of the event at which it shows. */
  readonly index: number;
  /** Nanoseconds since the run began. */
  readonly time: number;
}

/** Per kind. Counts are not capped. */
const EXAMPLES_MAX = 10;

export class Findings {
  readonly examples: Violation[] = [];
  readonly counts = new Map<ViolationKind, number>();

  add(kind: ViolationKind, at: { readonly index: number; readonly time: number }, detail: string): void {
    const count = (this.counts.get(kind) ?? 0) + 1;
    this.counts.set(kind, count);
    if (count <= EXAMPLES_MAX) this.examples.push({ kind, detail, index: at.index, time: at.time });
  }
}
