import { BATCH_BYTES_MAX } from '../../std/size-limits.ts';

/** Turns carriage returns into line feeds in text that has no line feed. In any other input they may be data. */
export async function* withLineFeeds(input: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  const held: Buffer[] = [];
  let bytes = 0;
  let convert: ((chunk: Buffer) => Buffer) | undefined;
  for await (const chunk of input) {
    held.push(chunk);
    bytes += chunk.length;
    if (convert === undefined && chunk.some(isLineFeedOrBinary)) convert = (same) => same;
    // No line can be this long.
    if (bytes > BATCH_BYTES_MAX) convert ??= replaceReturns;
    if (convert !== undefined) yield* held.splice(0).map(convert);
  }
  yield* held.map(replaceReturns);
}

function isLineFeedOrBinary(byte: number): boolean {
  return byte < 0x20 && byte !== 0x09 && byte !== 0x0d;
}

function replaceReturns(chunk: Buffer): Buffer {
  return Buffer.from(chunk.toString('latin1').replaceAll('\r', '\n'), 'latin1');
}
