/** Checks chains of schema versions for a given time, and exits with 1 if any fails. */
import { randomInt } from 'node:crypto';
import { parseArgs } from 'node:util';
import { messageOf } from '../../src/std/message-of.ts';
import { checkChain } from './check-chain.ts';

const { values: options } = parseArgs({
  options: { minutes: { type: 'string', default: '0' }, seed: { type: 'string' } },
});
const endMs = Date.now() + Number(options.minutes) * 60_000;
const first = Number(options.seed ?? randomInt(2 ** 31));
let [seed, values, failures] = [first, 0, 0];
do {
  for (const format of ['AVRO', 'PROTOBUF', 'JSON'] as const) {
    try {
      values += await checkChain(format, seed);
    } catch (error) {
      console.log(failures++ === 0 ? messageOf(error) : messageOf(error).split('\n')[0]);
    }
  }
  seed++;
} while (Date.now() < endMs);
console.log(`Seeds ${first} to ${seed - 1} in three formats: ${values} values found, ${failures} chains failed`);
process.exitCode = Number(failures > 0);
