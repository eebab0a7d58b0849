export const NOT_TEXT = 'is not text, or it is UTF-16. Save it as UTF-8';

/** UTF-8, or UTF-16 with a byte order mark; the mark is dropped. Undefined for anything else that has zero bytes. */
export function decodeText(bytes: Uint8Array): string | undefined {
  const [first, second] = bytes;
  const encoding =
    first === 0xff && second === 0xfe ? 'utf-16le' : first === 0xfe && second === 0xff ? 'utf-16be' : 'utf-8';
  const text = new TextDecoder(encoding).decode(bytes);
  return text.includes('\0') ? undefined : text;
}
