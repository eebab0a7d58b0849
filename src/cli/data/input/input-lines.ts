import { isUtf8 } from 'node:buffer';
import { BATCH_BYTES_MAX } from '../../../std/size-limits.ts';

const LINE_FEED = 0x0a;
const CARRIAGE_RETURN = 0x0d;

interface LineRules {
  /** The entire input is one line. */
  readonly isWhole?: boolean;
  /** Text with carriage returns and without any line feed is an error, instead of one line. */
  readonly rejectsReturns?: boolean;
}

/** Yields batches of lines as they arrive, without line endings. */
export async function* inputLines(
  input: AsyncIterable<Buffer>,
  { isWhole = false, rejectsReturns = false }: LineRules = {},
): AsyncGenerator<Buffer[]> {
  let hasLineFeed = false;
  let begun: Buffer[] = [];
  let begunBytes = 0;
  for await (const chunk of input) {
    const lines: Buffer[] = [];
    let start = 0;
    for (let end = isWhole ? -1 : chunk.indexOf(LINE_FEED); end >= 0; end = chunk.indexOf(LINE_FEED, start)) {
      const line = start === 0 ? Buffer.concat([...begun, chunk.subarray(0, end)]) : chunk.subarray(start, end);
      lines.push(line.at(-1) === CARRIAGE_RETURN ? line.subarray(0, -1) : line);
      start = end + 1;
    }
    if (lines.length > 0) {
      hasLineFeed = true;
      begun = [];
      begunBytes = 0;
      yield lines;
    }
    begun.push(chunk.subarray(start));
    begunBytes += chunk.length - start;
    if (begunBytes > BATCH_BYTES_MAX)
      throw new Error(`A record cannot be larger than ${BATCH_BYTES_MAX / 2 ** 20} MiB`);
  }
  const last = Buffer.concat(begun);
  if (rejectsReturns && !hasLineFeed && last.includes(CARRIAGE_RETURN) && isUtf8(last))
    throw new Error('The lines end with carriage returns alone. Save them with LF or CRLF, or pass --encoding binary');
  if (begunBytes > 0 || isWhole) yield [last];
}
