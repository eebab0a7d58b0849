/** The calls that a later `commit()` or `disconnect()` has to wait for. */
export class OpenCalls {
  readonly #calls = new Set<Promise<unknown>>();

  add<T>(call: Promise<T>): Promise<T> {
    this.#calls.add(call);
    return call.finally(() => this.#calls.delete(call));
  }

  /** Waits for those that are open now, and returns the first of their errors. */
  async settle(): Promise<Error | undefined> {
    const outcomes = await Promise.allSettled(this.#calls);
    return outcomes.find((outcome) => outcome.status === 'rejected')?.reason;
  }
}
