/** `npm run interfaces`: adds new names to released.json, and records the types and messages of a new version. It removes nothing. */
import { writeFileSync } from 'node:fs';
import { listInterfaces, messagesFile, namesMissingIn, RELEASED, RELEASED_FILE } from './interfaces.ts';
import { recordTypes } from './released-types.ts';

const { names: now, messages } = await listInterfaces();
const lists = Object.keys({ ...RELEASED, ...now })
  .sort()
  .map((list) => [list, [...new Set([...(RELEASED[list] ?? []), ...(now[list] ?? [])])].sort()]);
writeFileSync(RELEASED_FILE, `${JSON.stringify(Object.fromEntries(lists), null, 2)}\n`);
for (const name of namesMissingIn(RELEASED, now)) process.stdout.write(`Added ${name}\n`);
const version = recordTypes();
if (version !== undefined) {
  writeFileSync(messagesFile(version), `${JSON.stringify(messages, null, 2)}\n`);
  process.stdout.write(`Recorded the types and messages of ${version}\n`);
}
process.exit();
