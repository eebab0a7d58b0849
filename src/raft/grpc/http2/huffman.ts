/** Decodes the Huffman code of RFC 7541, appendix B. */
import { ERROR_CODE, Http2Error } from './http2-error.ts';

/**
 * Each byte's code length, in base 36. The code is canonical: ordered by length, then by byte. The last 30-bit code
 * (EOS) stands for no byte and must not appear.
 */
const CODE_BITS =
  'dnsssssssoussussssssssusssssssss6aacd68baa8b8666555666666678f6ca' +
  'd67777777777777777777777878djde6f56565666577666567655677777fbeds' +
  'kmkkmmmnmnnnnnonoomnonnnnlmnmnnomlkmmnnlnmmolmnnllmlnmnnkmmmnmmn' +
  'qqkjmnmpqqqrrqopjlqrrqrollqqsrrrkoklmllnmmppooqnqrqqrrrrrsrrrrrq';

const BITS_MAX = 30;

/** Bytes in the order of their codes. */
const bytesByCode: number[] = [];
/** For each length: how many codes have it. */
const counts = new Array<number>(BITS_MAX + 1).fill(0);

for (let bits = 1; bits <= BITS_MAX; bits++) {
  for (let byte = 0; byte < 256; byte++) {
    if (Number.parseInt(CODE_BITS[byte]!, 36) !== bits) continue;
    bytesByCode.push(byte);
    counts[bits]!++;
  }
}

export function decodeHuffman(encoded: Uint8Array): Buffer {
  const bytes: number[] = [];
  /** The bits of the code that is being read; the first code of that length; how many codes are shorter. */
  let code = 0;
  let first = 0;
  let shorter = 0;
  let bits = 0;
  for (let at = 0; at < 8 * encoded.length; at++) {
    code = 2 * code + ((encoded[at >> 3]! >> (7 - (at & 7))) & 1);
    first *= 2;
    const count = counts[++bits];
    if (count === undefined) throw malformed();
    if (code - first < count) {
      bytes.push(bytesByCode[shorter + code - first]!);
      code = 0;
      first = 0;
      shorter = 0;
      bits = 0;
    } else {
      first += count;
      shorter += count;
    }
  }
  // The last byte is filled up with ones.
  if (bits > 7 || code !== 2 ** bits - 1) throw malformed();
  return Buffer.from(bytes);
}

function malformed(): Http2Error {
  return new Http2Error('The peer sent a header field that cannot be decompressed', ERROR_CODE.compression);
}
