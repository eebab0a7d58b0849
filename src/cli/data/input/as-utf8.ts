import { markedEncoding } from '../../../std/decode-text.ts';

/** The longest byte order mark. */
const HEAD_BYTES = 3;

/** Converts from the encoding of a byte order mark, or else from `encoding`. Without either, bytes pass unchanged. */
export async function* asUtf8(input: AsyncIterable<Buffer>, encoding?: string): AsyncGenerator<Buffer> {
  let convert: Converter | undefined;
  let head = Buffer.alloc(0);
  for await (const chunk of input) {
    if (convert !== undefined) {
      yield convert(chunk);
      continue;
    }
    head = Buffer.concat([head, chunk]);
    // A short first line must not wait for a second one.
    if (head.length < HEAD_BYTES && !head.includes('\n')) continue;
    convert = converterFor(head, encoding);
    yield convert(head);
  }
  if (convert === undefined) {
    convert = converterFor(head, encoding);
    yield convert(head);
  }
  yield convert();
}

/** Called without a chunk at the end of the input. */
type Converter = (chunk?: Buffer) => Buffer;

function converterFor(head: Buffer, given: string | undefined): Converter {
  const encoding = markedEncoding(head) ?? given;
  if (encoding === undefined) return (chunk = Buffer.alloc(0)) => chunk;
  const decoder = new TextDecoder(encoding, { fatal: true });
  return (chunk) => {
    try {
      return Buffer.from(decoder.decode(chunk, { stream: chunk !== undefined }));
    } catch {
      throw new Error(
        `The input is not valid ${encoding}. Save it as UTF-8, or pass --encoding binary to keep its bytes`,
      );
    }
  };
}
