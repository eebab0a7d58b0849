import { expect, test } from 'vitest';
import { checkChain } from './check-chain.ts';

const CHAINS = 25;

test.each(['AVRO', 'PROTOBUF', 'JSON'] as const)(
  'every value stays under its field while %s schemas evolve',
  async (format) => {
    let values = 0;
    for (let seed = 1; seed <= CHAINS; seed++) values += await checkChain(format, seed);
    expect(values).toBeGreaterThan(20 * CHAINS);
  },
);
