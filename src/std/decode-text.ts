export const NOT_TEXT = 'is not text, or it is UTF-16. Save it as UTF-8';

/** UTF-8, or UTF-16 with a byte order mark; the mark is dropped. Undefined for anything else that has zero bytes. */
export function decodeText(bytes: Uint8Array): string | undefined {
  const text = new TextDecoder(markedEncoding(bytes)).decode(bytes);
  return text.includes('\0') ? undefined : text;
}

/** The encoding that a byte order mark announces. */
export function markedEncoding([first, second, third]: Uint8Array): string | undefined {
  if (first === 0xff && second === 0xfe) return 'utf-16le';
  if (first === 0xfe && second === 0xff) return 'utf-16be';
  return first === 0xef && second === 0xbb && third === 0xbf ? 'utf-8' : undefined;
}
