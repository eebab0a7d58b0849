/** `npm run interfaces`: adds new names to released.json. It never removes one. */
import { writeFileSync } from 'node:fs';
import { listInterfaces, namesMissingIn, RELEASED, RELEASED_FILE } from './interfaces.ts';

const now = await listInterfaces();
const lists = Object.keys({ ...RELEASED, ...now })
  .sort()
  .map((list) => [list, [...new Set([...(RELEASED[list] ?? []), ...(now[list] ?? [])])].sort()]);
writeFileSync(RELEASED_FILE, `${JSON.stringify(Object.fromEntries(lists), null, 2)}\n`);
for (const name of namesMissingIn(RELEASED, now)) process.stdout.write(`Added ${name}\n`);
process.exit();
