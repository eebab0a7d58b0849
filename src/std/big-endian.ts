/** In two's complement, with as few bytes as possible but at least `widthMin`. */
export function toBigEndian(value: bigint, widthMin = 1): Uint8Array {
  let width = widthMin;
  while (BigInt.asIntN(width * 8, value) !== value) width++;
  return Buffer.from(
    BigInt.asUintN(width * 8, value)
      .toString(16)
      .padStart(width * 2, '0'),
    'hex',
  );
}

export function fromBigEndian(bytes: Uint8Array): bigint {
  return BigInt.asIntN(bytes.length * 8, BigInt(`0x0${Buffer.from(bytes).toString('hex')}`));
}
