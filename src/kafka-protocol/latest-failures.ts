import type { ShareFailure } from './messages/share-group-offsets.ts';

/** Adds up failed attempts by reason, and keeps the reasons that occurred last. Leaders and clients group them alike. */
export class LatestFailures<Failure extends ShareFailure = ShareFailure> {
  readonly #byPattern = new Map<string, Failure>();
  readonly #reasonsMax: number;

  constructor(reasonsMax: number) {
    this.#reasonsMax = reasonsMax;
  }

  /** The latest comes first. */
  get all(): Failure[] {
    return [...this.#byPattern.values()].reverse();
  }

  add(failure: Failure): void {
    const pattern = patternOf(failure.reason);
    const { attempts = 0, dead = 0 } = this.#byPattern.get(pattern) ?? {};
    this.#byPattern.delete(pattern);
    this.#byPattern.set(pattern, { ...failure, attempts: attempts + failure.attempts, dead: dead + failure.dead });
    if (this.#byPattern.size > this.#reasonsMax) this.#byPattern.delete(this.#byPattern.keys().next().value!);
  }
}

/** As in HTTP and SMTP. Other numbers count only after a word that announces a code. */
const STATUS = /^[1-5]\d\d\.?$/;
const SHORT_NUMBER = /^\d{1,5}\.?$/;
const BEFORE_CODE = /(?:code|status|errno)\W{1,3}$/i;

/** Numbers, ids and addresses differ from job to job, although the cause is the same. A status code names a cause. */
function patternOf(reason: string): string {
  return reason.replace(/[\w.@+-]+/g, (word, at: number) => {
    const isCode = STATUS.test(word) || (SHORT_NUMBER.test(word) && BEFORE_CODE.test(reason.slice(0, at)));
    return /[\d@]/.test(word) && !isCode ? '#' : word;
  });
}
