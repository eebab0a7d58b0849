/**
 * The rate at which Avro records become Parquet rows. It must be bundled as the broker is, because tsx halves the rate:
 *
 *     npx esbuild scripts/bench/avro-rows.ts --bundle --platform=node --format=esm --packages=external \
 *       --outfile=dist/avro-rows.js && node dist/avro-rows.js
 */
import { parseSchema } from '../../src/schemas/parse-schema.ts';
import { SeededRandom } from '../../src/std/seeded-random.ts';
import { TypedTable } from '../../test/support/typed-table.ts';
import { orderSchema } from './order-schema.ts';

const ROWS_PER_COMMIT = 50_000;
const ROUNDS = 15;

const random = new SeededRandom(1);
const table = new TypedTable();
const schema = orderSchema('Order');
const prefix = Buffer.of(0, 0, 0, 0, table.register(schema));
const parsed = parseSchema({ type: 'AVRO', text: JSON.stringify(schema), imports: [] });
const values = Array.from({ length: ROWS_PER_COMMIT }, (_, id) => {
  const order = {
    id,
    customer: `customer-${random.below(100_000)}`,
    state: random.pick(['NEW', 'PAID', 'SENT']),
    total: `${random.below(100_000) / 100}`,
    placed: 1_800_000_000_000 + id,
    note: random.chance(0.2) ? 'Please ring twice' : null,
    address: { city: `City ${random.below(500)}`, zip: `${random.between(10_000, 99_999)}` },
    lines: Array.from({ length: random.between(1, 3) }, () => ({
      sku: `SKU-${random.below(5000)}`,
      count: random.between(1, 9),
    })),
  };
  return Buffer.concat([prefix, parsed.fromJson(JSON.stringify(order))]);
});
const batch = table.batchOf(values);
const rates = Array.from({ length: ROUNDS }, () => {
  const before = process.cpuUsage();
  if (table.writeBatch(batch).length > 0) throw new Error('Records were rejected');
  const { user, system } = process.cpuUsage(before);
  return (1e6 * values.length) / (user + system);
});
const bytes = (batch.length / values.length).toFixed(0);
console.log(
  `${rates.sort((one, other) => one - other)[ROUNDS >> 1]!.toFixed(0)} Avro rows per CPU second, from records of ${bytes} bytes`,
);
