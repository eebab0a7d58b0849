/** Random bytes as Kafka writes the nonces and salts of SCRAM: 130 bits in letters and digits. */
const BITS = 130;

export const PRINTABLE_RANDOM_BYTES = 17;

export function printableRandom(bytes: Uint8Array): string {
  return BigInt.asUintN(BITS, BigInt(`0x${Buffer.from(bytes).toString('hex')}`)).toString(36);
}
