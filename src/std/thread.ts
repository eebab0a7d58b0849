/** Runs work that would block the event loop in a separate thread. */
export interface ThreadMessage {
  /** Anything that `structuredClone` takes. */
  readonly body: unknown;
  /** Travel beside the body, without being cloned one by one. */
  readonly bytes: readonly Uint8Array[];
}

/** A call took more time or memory than its thread allows. */
export class ThreadLimitError extends Error {
  override name = 'ThreadLimitError';
}

export interface Thread {
  /**
   * Calls run one at a time, and the bytes must not change until theirs settles. If the thread exits first, the call
   * rejects and the next one starts a new thread.
   */
  call(message: ThreadMessage): Promise<ThreadMessage>;
  /** Rejects the calls that are not answered yet. */
  close(): Promise<void>;
}
