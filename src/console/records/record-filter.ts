import { bufferOf } from '../../client/bytes-as-text.ts';
import type { BatchFilter } from '../../client/consumer/fetched-pieces.ts';
import type { DecodedRecord } from '../../client/schemas/record-decoder.ts';
import type { LogRecord } from '../../kafka-protocol/records.ts';
import { fieldFilter } from './field-filter.ts';
import { searchTerms, termPattern } from './search-terms.ts';

interface Conditions {
  /** The whole key, as text or as `0x` and its bytes in hex. */
  readonly key?: string | undefined;
  readonly field?: string | undefined;
  /** A time only picks the first offset, and later records may be older. */
  readonly sinceMs?: number | undefined;
  /** Exclusive. */
  readonly untilMs?: number | undefined;
}

/** Selects records by text, key and JSON fields. The text search ignores case, and the bytes need not be text. */
export class RecordFilter {
  /** They match UTF-8 read as Latin-1, so positions are byte offsets and nothing has to be decoded. */
  readonly #terms: readonly RegExp[];
  /** The terms split at colons, because a batch has no colon between a header's name and value. */
  readonly #termParts: readonly RegExp[];
  readonly #sinceMs: number;
  readonly #untilMs: number;
  readonly #keys: readonly Buffer[] | undefined;
  readonly #hasFields: ((value: Uint8Array | null) => boolean) | undefined;

  constructor(text: string, { key = '', field = '', sinceMs, untilMs }: Conditions = {}) {
    this.#untilMs = untilMs ?? Number.POSITIVE_INFINITY;
    this.#sinceMs = sinceMs ?? Number.NEGATIVE_INFINITY;
    const terms = searchTerms(text);
    this.#terms = terms.map(patternOf);
    this.#termParts = terms.flatMap((term) => term.split(':').map((part) => patternOf(part.trim())));
    const binary = /^0x([\da-f]{2})*$/i.test(key) ? [Buffer.from(key.slice(2), 'hex')] : [];
    this.#keys = key === '' ? undefined : [Buffer.from(key), ...binary];
    this.#hasFields = field.trim() === '' ? undefined : fieldFilter(field);
  }

  /** The key and the text may also match the stored bytes of a decoded record. */
  readonly accepts = (record: DecodedRecord): boolean => {
    const stored = record.decoding?.stored;
    return (
      record.timestamp >= this.#sinceMs &&
      record.timestamp < this.#untilMs &&
      (this.#hasKey(record) || (stored !== undefined && this.#hasKey(stored))) &&
      (this.#hasTerms(record) || (stored !== undefined && this.#hasTerms(stored))) &&
      (this.#hasFields?.(record.value) ?? true)
    );
  };

  /** Tests a whole batch at once, which is much faster than decoding its records. */
  get mayMatch(): BatchFilter | undefined {
    if (this.#terms.length === 0 && this.#keys === undefined) return undefined;
    return (batch) => {
      if (this.#keys?.every((key) => !batch.includes(key))) return false;
      const text = latin1(batch);
      return this.#termParts.every((part) => part.test(text));
    };
  }

  /** The position of the first term that the bytes have, or -1. */
  indexIn(bytes: Uint8Array): number {
    return this.#terms.map((term) => latin1(bytes).search(term)).find((index) => index >= 0) ?? -1;
  }

  #hasKey(record: LogRecord): boolean {
    return this.#keys?.some((key) => record.key !== null && key.equals(record.key)) ?? true;
  }

  #hasTerms({ key, value, headers }: LogRecord): boolean {
    if (this.#terms.length === 0) return true;
    const lines = headers.map((header) => `${latin1(Buffer.from(header.key))}: ${latin1(header.value)}`);
    const texts = [latin1(value), latin1(key), ...lines];
    return this.#terms.every((term) => texts.some((text) => term.test(text)));
  }
}

/** Also matches both halves of a hex dump: bytes in hex, and text with a dot for each unprintable byte. */
function patternOf(term: string): RegExp {
  const forms = [termPattern(term, anyCase)];
  if (/^[\da-f]{2}( [\da-f]{2})+$/i.test(term)) forms.push(escaped(term.replaceAll(' ', '')));
  if (term.includes('·')) forms.push([...term].map((letter) => (letter === '·' ? '[^ -~]' : anyCase(letter))).join(''));
  return new RegExp(forms.join('|'));
}

function anyCase(letter: string): string {
  const forms = new Set([letter, letter.toLowerCase(), letter.toUpperCase()]);
  return `(?:${[...forms].map((form) => escaped(Buffer.from(form).toString('hex'))).join('|')})`;
}

function escaped(hex: string): string {
  return hex.replace(/../g, '\\x$&');
}

function latin1(bytes: Uint8Array | null): string {
  return bytes === null ? '' : bufferOf(bytes).toString('latin1');
}
