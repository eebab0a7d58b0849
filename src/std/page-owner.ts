/**
 * Holds pooled pages for one user, such as a response. Views of them are valid until {@link PageOwner.release}, so only
 * code that knows when its last view is gone passes an owner to a read. All other readers get memory of their own.
 */

export interface PageLoan {
  release(): void;
}

export interface ByteBudget {
  readonly limitBytes: number;
  readonly usedBytes: number;
  take(bytes: number): void;
  release(bytes: number): void;
}

export class PageOwner implements PageLoan {
  /** Pays for what is read ahead for this user. */
  readonly budget: ByteBudget;
  readonly #loans: PageLoan[] = [];
  #sizeBytes = 0;

  constructor(budget: ByteBudget) {
    this.budget = budget;
  }

  /** The memory that only this owner keeps in use. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** A loan that is never released leaves its page to the garbage collector. */
  hold(loan: PageLoan, sizeBytes = 0): void {
    this.#loans.push(loan);
    this.#sizeBytes += sizeBytes;
  }

  release(): void {
    this.#sizeBytes = 0;
    for (let loan = this.#loans.pop(); loan !== undefined; loan = this.#loans.pop()) loan.release();
  }
}
