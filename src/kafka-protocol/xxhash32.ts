/** xxHash32 with seed 0, the checksum of LZ4 frames. */
const [P1, P2, P3, P4, P5] = [0x9e3779b1, 0x85ebca77, 0xc2b2ae3d, 0x27d4eb2f, 0x165667b1];

export function xxhash32(input: Uint8Array): number {
  const view = new DataView(input.buffer, input.byteOffset, input.byteLength);
  const round = (lane: number, at: number): number => mix(lane, view.getInt32(at, true), P2, 13, P1);
  let [at, hash] = [0, P5];
  if (input.length >= 16) {
    let [a, b, c, d] = [P1 + P2, P2, 0, -P1];
    for (; at + 16 <= input.length; at += 16) {
      a = round(a, at);
      b = round(b, at + 4);
      c = round(c, at + 8);
      d = round(d, at + 12);
    }
    hash = rotate(a, 1) + rotate(b, 7) + rotate(c, 12) + rotate(d, 18);
  }
  hash += input.length;
  for (; at + 4 <= input.length; at += 4) hash = mix(hash, view.getInt32(at, true), P3, 17, P4);
  for (; at < input.length; at++) hash = mix(hash, input[at]!, P5, 11, P1);
  hash = Math.imul(hash ^ (hash >>> 15), P2);
  hash = Math.imul(hash ^ (hash >>> 13), P3);
  return (hash ^ (hash >>> 16)) >>> 0;
}

function mix(hash: number, word: number, before: number, bits: number, after: number): number {
  return Math.imul(rotate(hash + Math.imul(word, before), bits), after);
}

function rotate(word: number, bits: number): number {
  return (word << bits) | (word >>> (32 - bits));
}
