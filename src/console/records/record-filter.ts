import { bufferOf } from '../../client/bytes-as-text.ts';
import type { BatchFilter } from '../../client/fetched-pieces.ts';
import type { LogRecord } from '../../kafka-protocol/records.ts';

/** Case-insensitive text search in bytes that need not be text. */
export class RecordFilter {
  /** Matches UTF-8 read as Latin-1, so positions are byte offsets and nothing has to be decoded. */
  readonly #pattern: RegExp | undefined;

  constructor(text: string) {
    const escaped = (letter: string): string => Buffer.from(letter).toString('hex').replace(/../g, '\\x$&');
    const letters = [...text].map((letter) => {
      const forms = new Set([letter, letter.toLowerCase(), letter.toUpperCase()]);
      return `(?:${[...forms].map(escaped).join('|')})`;
    });
    this.#pattern = text === '' ? undefined : new RegExp(letters.join(''));
  }

  readonly accepts = ({ key, value, headers }: LogRecord): boolean =>
    this.#pattern === undefined ||
    this.indexIn(value) >= 0 ||
    this.indexIn(key) >= 0 ||
    headers.some((header) => this.indexIn(header.value) >= 0 || this.indexIn(Buffer.from(header.key)) >= 0);

  /** Tests a whole batch at once, which is much faster than decoding its records. */
  get mayMatch(): BatchFilter | undefined {
    return this.#pattern && ((batch) => this.indexIn(batch) >= 0);
  }

  indexIn(bytes: Uint8Array | null): number {
    if (bytes === null || this.#pattern === undefined) return -1;
    return bufferOf(bytes).toString('latin1').search(this.#pattern);
  }
}
