/** One call of `add`. It ends when each of its jobs has an outcome. */
import { sizeOf } from '../../client/outgoing-record.ts';
import type { AddOutcome, StoredJob } from '../queue.d.cts';
import type { JobRecord } from './job-record.ts';

/** An estimate of the objects that a waiting job takes besides its bytes. */
const JOB_OVERHEAD_BYTES = 500;

export class AddJobError extends Error {
  override name = 'AddJobError';
  readonly mayBeStored: boolean;
  readonly outcomes: readonly AddOutcome[];

  constructor(cause: Error, outcomes: readonly AddOutcome[]) {
    super(`${summaryOf(outcomes)}. ${cause.message}`, { cause });
    this.mayBeStored = outcomes.some((outcome) => outcome !== 'not-stored');
    this.outcomes = outcomes;
  }
}

function summaryOf(outcomes: readonly AddOutcome[]): string {
  const count = (kind: AddOutcome): number => outcomes.filter((outcome) => outcome === kind).length;
  const [all, unknown, missing] = [outcomes.length, count('unknown'), count('not-stored')];
  if (all === 1) return unknown > 0 ? 'It is unknown whether the job was stored' : 'The job was not stored';
  if (missing === all) return 'No job was stored';
  return `Only ${all - unknown - missing} of ${all} jobs were stored${unknown > 0 ? `, and perhaps ${unknown} more` : ''}`;
}

export class AddCall {
  readonly records: readonly JobRecord[];
  readonly sizeBytes: number;
  /** It waits for an earlier `get` or `cancel` of one of its ids. */
  isHeld = false;
  readonly #outcomes: AddOutcome[];
  readonly #onEnd: (result: StoredJob[] | AddJobError) => void;
  #open: number;
  #error: Error | undefined;
  #hashes: ReadonlySet<string | undefined> | undefined;
  #ended: PromiseWithResolvers<void> | undefined;

  constructor(records: readonly JobRecord[], onEnd: (result: StoredJob[] | AddJobError) => void) {
    this.records = records;
    this.#outcomes = new Array(records.length);
    this.#open = records.length;
    this.#onEnd = onEnd;
    this.sizeBytes = records.reduce((sum, record) => sum + JOB_OVERHEAD_BYTES + sizeOf(record), 0);
  }

  /** Its other jobs are then no longer sent, because they would overtake the one that has failed. */
  get hasFailed(): boolean {
    return this.#error !== undefined;
  }

  get hasEnded(): boolean {
    return this.#open === 0;
  }

  /** The call must be open. */
  get ended(): Promise<void> {
    this.#ended ??= Promise.withResolvers();
    return this.#ended.promise;
  }

  hasId(hash: string): boolean {
    this.#hashes ??= new Set(this.records.map(({ claim }) => claim?.hash));
    return this.#hashes.has(hash);
  }

  isOpen(index: number): boolean {
    return this.#outcomes[index] === undefined;
  }

  settle(index: number, outcome: AddOutcome, error?: Error): void {
    this.#outcomes[index] = outcome;
    this.#error ??= error;
    if (--this.#open > 0) return;
    this.#ended?.resolve();
    this.#onEnd(this.#error ? new AddJobError(this.#error, this.#outcomes) : (this.#outcomes as StoredJob[]));
  }

  /** No partition may hold any of its jobs. */
  reject(error: Error): void {
    for (const index of this.records.keys()) if (this.isOpen(index)) this.settle(index, 'not-stored', error);
  }
}
