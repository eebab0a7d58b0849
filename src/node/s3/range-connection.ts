/**
 * Reads ranges into the caller's memory, one at a time, for scans of whole topics.
 *
 * Node's HTTP client allocates every byte twice and reads up to 2 MB per socket and event loop turn, which delays
 * producers and loads the garbage collector. This handles only status 206 with a length, and leaves the rest to Node.
 */
import { validateHeaderValue } from 'node:http';
import { connect, isIP, type Socket } from 'node:net';
import { connect as connectTls, type SecureContext } from 'node:tls';
import type { HttpAnswer, HttpOrigin, HttpRequest } from '../http/http-exchange.ts';
import { explained } from '../tls/untrusted-server-error.ts';

export type RangeRequest = Pick<HttpRequest, 'path' | 'headers' | 'idleMs' | 'deadline'>;

interface Reading {
  readonly memory: Uint8Array;
  head: string;
  answer: HttpAnswer | undefined;
  filledBytes: number;
  resolve(answer: HttpAnswer | undefined): void;
  reject(error: Error): void;
}

/** Read in one turn of the event loop. */
const TURN_BYTES = 256 * 1024;
const HEAD_BYTES_MAX = 16 * 1024;
const HEAD_END = '\r\n\r\n';
/** Shorter than the idle timeouts of servers and firewalls. */
const UNUSED_MS = 4_000;

export class RangeConnection {
  readonly #socket: Socket;
  #reading: Reading | undefined;
  #turnBytes = 0;

  constructor({ protocol, hostname: host, port }: HttpOrigin, secureContext?: SecureContext) {
    const buffer = Buffer.allocUnsafeSlow(TURN_BYTES);
    const callback = (length: number): boolean => {
      this.#take(buffer.subarray(0, length));
      this.#giveWay(length);
      return true;
    };
    const isTls = protocol === 'https:';
    const options = { host, port: port ?? (isTls ? 443 : 80), onread: { buffer, callback } };
    const socket = isTls
      ? connectTls({ ...options, secureContext, ...(isIP(host) === 0 && { servername: host }) })
      : connect(options);
    // While a request is under way, its deadline keeps the process alive.
    this.#socket = socket.setNoDelay().unref();
    socket.on('timeout', () => socket.destroy(new Error(`the connection was idle for ${socket.timeout} ms`)));
    socket.on('error', (error) => this.#reading?.reject(explained(error)));
    socket.on('close', () => this.#reading?.reject(new Error('the connection was closed')));
  }

  get isOpen(): boolean {
    return this.#socket.readyState === 'open';
  }

  /** Closes and resolves to undefined if the response is unsupported or too large. Rejects if there is none. */
  async get({ path, headers, idleMs, deadline }: RangeRequest, memory: Uint8Array): Promise<HttpAnswer | undefined> {
    const socket = this.#socket;
    const giveUp = (): void => void socket.destroy(new Error('timed out reading the response'));
    deadline.allowFor(memory.length);
    deadline.signal.addEventListener('abort', giveUp);
    try {
      return await new Promise((resolve, reject) => {
        this.#reading = { memory, head: '', answer: undefined, filledBytes: 0, resolve, reject };
        if (deadline.isOver) giveUp();
        else socket.setTimeout(idleMs).write(requestText(path, headers), 'latin1');
      });
    } finally {
      this.#reading = undefined;
      deadline.signal.removeEventListener('abort', giveUp);
      socket.setTimeout(UNUSED_MS);
    }
  }

  #take(bytes: Buffer): void {
    const reading = this.#reading;
    if (reading === undefined) this.#abandon();
    else if (reading.answer === undefined) this.#takeHead(reading, bytes);
    else this.#takeBody(reading, reading.answer, bytes);
  }

  #takeHead(reading: Reading, bytes: Buffer): void {
    const before = reading.head.length;
    reading.head += bytes.toString('latin1', 0, HEAD_BYTES_MAX - before);
    const end = reading.head.indexOf(HEAD_END);
    if (end < 0 && reading.head.length < HEAD_BYTES_MAX) return;
    reading.answer = end < 0 ? undefined : expectedAnswer(reading.head.slice(0, end), reading.memory);
    if (reading.answer === undefined) this.#abandon();
    else this.#takeBody(reading, reading.answer, bytes.subarray(end + HEAD_END.length - before));
  }

  #takeBody(reading: Reading, answer: HttpAnswer, bytes: Buffer): void {
    bytes.copy(answer.body, reading.filledBytes);
    reading.filledBytes += bytes.length;
    if (reading.filledBytes < answer.body.length) return;
    this.#reading = undefined;
    const hasSurplus = reading.filledBytes > answer.body.length;
    if (hasSurplus || /close/i.test(answer.headers.connection ?? '')) this.#socket.destroy();
    reading.resolve(answer);
  }

  #abandon(): void {
    this.#reading?.resolve(undefined);
    this.#reading = undefined;
    this.#socket.destroy();
  }

  #giveWay(readBytes: number): void {
    this.#turnBytes += readBytes;
    if (this.#turnBytes < TURN_BYTES) return;
    this.#turnBytes = 0;
    this.#socket.pause();
    setImmediate(() => this.#socket.resume());
  }
}

function requestText(path: string, headers: RangeRequest['headers']): string {
  const lines = Object.entries(headers).map(([name, value]) => {
    validateHeaderValue(name, value);
    return `\r\n${name}: ${value}`;
  });
  return `GET ${path} HTTP/1.1${lines.join('')}${HEAD_END}`;
}

/** The returned body is not filled yet. */
function expectedAnswer(head: string, memory: Uint8Array): HttpAnswer | undefined {
  if (!/^HTTP\/1\.1 206\b/.test(head)) return undefined;
  const fields = Array.from(head.matchAll(/\r\n([^:\r]+):(.*)/g), ([, name, value]) => [
    name!.toLowerCase(),
    value!.trim(),
  ]);
  const headers: Record<string, string> = Object.fromEntries(fields);
  const length = headers['content-length'] ?? '';
  const fits = /^\d+$/.test(length) && Number(length) <= memory.length && !('transfer-encoding' in headers);
  return fits ? { status: 206, headers, body: memory.subarray(0, Number(length)) } : undefined;
}
