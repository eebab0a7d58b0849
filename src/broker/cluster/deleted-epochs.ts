import { type Term, term } from '../../std/brands.ts';

const TOPICS_MAX = 1_000;
/** It keeps first terms far below the jumps of a recovery. An epoch above it is unknown to the new topic anyway. */
const TERM_MAX = 100;

/**
 * The last leader epochs of recently deleted topics. A recreated topic starts above them. Otherwise a running consumer
 * would find its old epoch in the new topic, take the shorter log for a truncation, and skip the first records.
 */
export class DeletedEpochs {
  /** The oldest deletion comes first. */
  readonly #terms = new Map<string, Term>();

  add(topic: string, terms: readonly number[]): void {
    const last = terms.reduce((highest, each) => (each <= TERM_MAX ? Math.max(highest, each) : highest), 0);
    this.#terms.delete(topic);
    this.#terms.set(topic, term(last));
    if (this.#terms.size > TOPICS_MAX) this.#terms.delete(this.#terms.keys().next().value!);
  }

  /** The term after which the topic's new partitions elect their first leaders. */
  of(topic: string): Term | undefined {
    return this.#terms.get(topic);
  }
}
