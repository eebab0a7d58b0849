/** A non-blocking log file. For rotation, rename it and call {@link reopen}. */
import { closeSync, constants, fstatSync, openSync } from 'node:fs';
import { LogOutput } from './log-output.ts';

const PRIVATE = 0o600;

export class LogFile {
  readonly #path: string;
  #fd: number;
  #output: LogOutput;
  /** Lines dropped before the last reopen. */
  #droppedBefore = 0;

  /** Throws if the file cannot be written. */
  constructor(path: string) {
    this.#path = path;
    this.#fd = openForLines(path);
    this.#output = LogOutput.open(this.#fd);
  }

  get dropped(): number {
    return this.#droppedBefore + this.#output.dropped;
  }

  write(line: string): void {
    this.#output.write(line);
  }

  /** If this throws, the old file stays in use. */
  reopen(): void {
    const fd = openForLines(this.#path);
    this.end();
    this.#droppedBefore = this.dropped;
    this.#fd = fd;
    this.#output = LogOutput.open(fd);
  }

  end(): void {
    this.#output.end();
    closeSync(this.#fd);
  }
}

function openForLines(path: string): number {
  const { O_WRONLY, O_APPEND, O_CREAT, O_NONBLOCK } = constants;
  // A named pipe would wait for its reader.
  const fd = openSync(path, O_WRONLY | O_APPEND | O_CREAT | O_NONBLOCK, PRIVATE);
  if (fstatSync(fd).isFile()) return fd;
  closeSync(fd);
  throw new Error('It is not a regular file');
}
