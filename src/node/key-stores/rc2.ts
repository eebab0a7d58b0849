/** RC2-CBC decryption (RFC 2268). cert-manager and Java 8 use it for PKCS12, and OpenSSL 3 disables it. */

const PI_TABLE = Buffer.from(
  [
    'd978f9c419ddb5ed28e9fd794aa0d89dc67e37832b76538e624c6488448bfba2',
    '179a59f587b34f1361456d8d09817d32bd8f40eb86b77b0bf09521225c6b4e82',
    '54d66593ce60b21c7356c014a78cf1dc1275ca1f3bbee4d1423dd430a33cb626',
    '6fbf0eda4669075727f21d9bbc944303f811c7f690ef3ee706c3d52fc8661ed7',
    '08e8eade8052eef784aa72ac354d6a2a961ad2715a1549744b9fd05e0418a4ec',
    'c2e0416e0f51cbcc2491af50a1f47039997c3a8523b8b47afc02365b25559731',
    '2d5dfa98e38a92ae05df2910676cbac9d300e6cfe19ea82c6316013f58e289a9',
    '0d38341bab33ffb0bb480c5fb9b1cd2ec5f3db47e5a59c770aa62068fe7fc1ad',
  ].join(''),
  'hex',
);
const BLOCK_BYTES = 8;
const ROTATIONS = [1, 2, 3, 5];

/** Uses the full effective key length. Returns undefined for bad padding, which usually means a wrong key. */
export function decryptRc2(key: Buffer, iv: Buffer, encrypted: Buffer): Buffer | undefined {
  if (encrypted.length === 0 || encrypted.length % BLOCK_BYTES !== 0) return undefined;
  const keys = expand(key);
  const previous = Buffer.concat([iv, encrypted]);
  const plain = Buffer.alloc(encrypted.length);
  for (let at = 0; at < encrypted.length; at += BLOCK_BYTES) {
    const words = Uint16Array.from([0, 2, 4, 6], (byte) => encrypted.readUInt16LE(at + byte));
    decryptBlock(words, keys);
    for (const [index, word] of words.entries()) {
      plain.writeUInt16LE(word ^ previous.readUInt16LE(at + 2 * index), at + 2 * index);
    }
  }
  const padding = plain.at(-1)!;
  const isPadded = padding >= 1 && padding <= BLOCK_BYTES && plain.subarray(-padding).every((byte) => byte === padding);
  return isPadded ? plain.subarray(0, -padding) : undefined;
}

function expand(key: Buffer): Uint16Array {
  const bytes = Buffer.concat([key], 128);
  const { length } = key;
  for (let i = length; i < 128; i++) bytes[i] = PI_TABLE[(bytes[i - 1]! + bytes[i - length]!) & 0xff]!;
  bytes[128 - length] = PI_TABLE[bytes[128 - length]!]!;
  for (let i = 127 - length; i >= 0; i--) bytes[i] = PI_TABLE[bytes[i + 1]! ^ bytes[i + length]!]!;
  return Uint16Array.from({ length: 64 }, (_, i) => bytes.readUInt16LE(2 * i));
}

function decryptBlock(words: Uint16Array, keys: Uint16Array): void {
  const word = (i: number): number => words[i & 3]!;
  for (let round = 15; round >= 0; round--) {
    for (let i = 3; i >= 0; i--) {
      const rotated = (word(i) >>> ROTATIONS[i]!) | (word(i) << (16 - ROTATIONS[i]!));
      words[i] = rotated - keys[4 * round + i]! - (word(i - 1) & word(i - 2)) - (~word(i - 1) & word(i - 3));
    }
    if (round !== 11 && round !== 5) continue;
    for (let i = 3; i >= 0; i--) words[i] = word(i) - keys[word(i - 1) & 63]!;
  }
}
