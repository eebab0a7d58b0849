/**
 * Non-blocking log output. Lines that cannot be written (an unread pipe, a full disk) are buffered up to a limit.
 * Further lines are dropped, and their count is logged when writing resumes.
 */
import * as fs from 'node:fs';

const WAITING_BYTES_MAX = 2 ** 20;
const RETRY_MS = 100;
const BLOCKED_RETRIES = 20;
/** How long exit waits for buffered lines. */
const LAST_LINES_MS = 250;
const LAST_LINES_PAUSE_MS = 10;

export class LogOutput {
  readonly #fd: number;
  /** The first buffer may be the rest of a partly written line. */
  #waiting: Buffer[] = [];
  #waitingBytes = 0;
  #timer: NodeJS.Timeout | undefined;
  /** Dropped lines that are not yet reported. */
  #unreported = 0;
  #retries = 0;
  dropped = 0;

  private constructor(fd: number) {
    this.#fd = fd;
  }

  static open(fd = 1): LogOutput {
    return new LogOutput(nonBlocking(fd));
  }

  /** Output has been stuck for seconds. A quiet broker may take days from here to drop its first line. */
  get isBlocked(): boolean {
    return this.#retries >= BLOCKED_RETRIES;
  }

  /** `line` includes its newline. */
  write(line: string): void {
    const bytes = Buffer.from(line);
    if (this.#waitingBytes > 0 && this.#waitingBytes + bytes.length > WAITING_BYTES_MAX) {
      this.dropped++;
      this.#unreported++;
      return;
    }
    this.#queue(bytes);
    if (this.#timer === undefined) this.#flush();
  }

  /** Flushes for a short time before the process exits. */
  end(): void {
    clearTimeout(this.#timer);
    const untilMs = performance.now() + LAST_LINES_MS;
    const sleeper = new Int32Array(new SharedArrayBuffer(4));
    while (!this.#writeWaiting() && performance.now() < untilMs) Atomics.wait(sleeper, 0, 0, LAST_LINES_PAUSE_MS);
  }

  #queue(bytes: Buffer): void {
    this.#waiting.push(bytes);
    this.#waitingBytes += bytes.length;
  }

  #flush(): void {
    this.#timer = undefined;
    this.#retries = this.#writeWaiting() ? 0 : this.#retries + 1;
    if (this.#retries === 0) return;
    this.#timer = setTimeout(() => this.#flush(), RETRY_MS);
    this.#timer.unref();
  }

  /** Returns false if some output is still buffered. */
  #writeWaiting(): boolean {
    for (;;) {
      while (this.#waiting.length > 0) {
        const bytes = Buffer.concat(this.#waiting);
        this.#waiting = [bytes];
        const written = this.#writeSome(bytes);
        if (written === 0) return false;
        this.#waitingBytes -= written;
        this.#waiting = written === bytes.length ? [] : [bytes.subarray(written)];
      }
      if (this.#unreported === 0) return true;
      const time = new Date().toISOString();
      this.#queue(Buffer.from(`${JSON.stringify({ level: 40, time, lines: this.#unreported, msg: LOST_LINES })}\n`));
      this.#unreported = 0;
    }
  }

  #writeSome(bytes: Buffer): number {
    try {
      return fs.writeSync(this.#fd, bytes);
    } catch {
      // A logging failure must not stop the broker.
      return 0;
    }
  }
}

const LOST_LINES = 'Log lines were dropped because the output was blocked or its disk was full';

/** Returns a non-blocking descriptor for the same output. Regular files never block for long. */
function nonBlocking(fd: number): number {
  try {
    if (fs.fstatSync(fd).isFile()) return fd;
  } catch {
    return fd;
  }
  try {
    // Reopened, so that O_NONBLOCK does not affect other processes on the same pipe or terminal.
    const { O_WRONLY, O_NONBLOCK, O_NOCTTY } = fs.constants;
    return fs.openSync(`/proc/self/fd/${fd}`, O_WRONLY | O_NONBLOCK | O_NOCTTY);
  } catch {
    // Sockets cannot be reopened, and /proc may be missing. Creating Node's stream makes the fd non-blocking.
    void (fd === 1 ? process.stdout : process.stderr);
    return fd;
  }
}
