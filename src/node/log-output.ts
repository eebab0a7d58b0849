/**
 * Where the lines of the log go: standard output, for which nothing ever waits. What finds no room (a pipe that nobody
 * reads, a full disk) is kept for a while, up to a limit; what comes then is dropped and counted, and the count is said
 * as soon as lines get through again.
 */
import * as fs from 'node:fs';

const WAITING_BYTES_MAX = 2 ** 20;
const RETRY_MS = 100;
const BLOCKED_RETRIES = 20;
/** A reader that is alive takes the last lines within this time. */
const LAST_LINES_MS = 250;
const LAST_LINES_PAUSE_MS = 10;

export class LogOutput {
  readonly #fd: number;
  /** Lines, the first one maybe without what was written of it. */
  #waiting: Buffer[] = [];
  #waitingBytes = 0;
  #timer: NodeJS.Timeout | undefined;
  /** Of them, how many were not spoken of yet. */
  #untold = 0;
  #retries = 0;
  dropped = 0;

  private constructor(fd: number) {
    this.#fd = fd;
  }

  static open(fd = 1): LogOutput {
    return new LogOutput(withoutWaiting(fd));
  }

  /** Lines have been waiting for seconds. A quiet broker may take days from here to the first that is dropped. */
  get isBlocked(): boolean {
    return this.#retries >= BLOCKED_RETRIES;
  }

  /** A line with its end. */
  write(line: string): void {
    const bytes = Buffer.from(line);
    if (this.#waitingBytes > 0 && this.#waitingBytes + bytes.length > WAITING_BYTES_MAX) {
      this.dropped++;
      this.#untold++;
      return;
    }
    this.#queue(bytes);
    if (this.#timer === undefined) this.#flush();
  }

  /** The process ends: gives the last lines a moment, no more. */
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
    // A process that has nothing else to do ends.
    this.#timer.unref();
  }

  /** False: some of it found no room. */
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
      if (this.#untold === 0) return true;
      const time = new Date().toISOString();
      this.#queue(Buffer.from(`${JSON.stringify({ level: 40, time, lines: this.#untold, msg: LOST_LINES })}\n`));
      this.#untold = 0;
    }
  }

  #writeSome(bytes: Buffer): number {
    try {
      return fs.writeSync(this.#fd, bytes);
    } catch {
      // Whatever is wrong with the log, the broker goes on.
      return 0;
    }
  }
}

const LOST_LINES = 'Lines of this log were dropped, because nobody took them or its disk was full';

/** A descriptor of the same file on which a write never waits. Files on a disk never do for long. */
function withoutWaiting(fd: number): number {
  try {
    if (fs.fstatSync(fd).isFile()) return fd;
  } catch {
    return fd;
  }
  try {
    // Anew, so that other processes with the same pipe or terminal keep theirs as it is.
    const { O_WRONLY, O_NONBLOCK, O_NOCTTY } = fs.constants;
    return fs.openSync(`/proc/self/fd/${fd}`, O_WRONLY | O_NONBLOCK | O_NOCTTY);
  } catch {
    // A socket can not be opened anew, and not every system has this directory. Node makes its own streams so.
    void (fd === 1 ? process.stdout : process.stderr);
    return fd;
  }
}
