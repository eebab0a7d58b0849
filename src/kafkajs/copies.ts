/** Finds the copies of kafkajs in an application. */
import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type { Manifest } from './repairs.ts';

/** The module of kafkajs that defines `Kafka`. */
const CLIENT_FILE = join('/src', 'index.js');
/** The name of a private member of `Kafka`. */
const CLIENT_MARK = 'private:Kafka:createCluster';

let hasWarned = false;

/** Undefined for any other file. It goes by the code, because an alias has another folder, and a fork another name. */
export function manifestOfClient(file: string | null | undefined): Manifest | undefined {
  if (!file?.endsWith(CLIENT_FILE)) return undefined;
  try {
    // A bundle that contains kafkajs has the mark too, but not the files.
    const isClient =
      existsSync(join(file, '../network/socketFactory.js')) && readFileSync(file, 'utf8').includes(CLIENT_MARK);
    return isClient ? JSON.parse(readFileSync(join(file, '../../package.json'), 'utf8')) : undefined;
  } catch {
    return undefined;
  }
}

/** Bun and monorepos can nest a copy despite the peer dependency, and a fork is always a second copy. */
export function warnOfSecondCopy(own: Manifest, ownErrors: unknown): void {
  if (hasWarned) return;
  const { cache } = createRequire(process.execPath);
  for (const file of Object.keys(cache).filter((each) => each.endsWith(CLIENT_FILE))) {
    const errors = cache[join(file, '../errors.js')]?.exports;
    const other = errors && errors !== ownErrors && manifestOfClient(file);
    if (!other) continue;
    hasWarned = true;
    process.emitWarning(
      `flotilla/kafkajs uses ${own.name} ${own.version}, so it ignores the codecs and error classes of ${other.name} ${other.version} in ${join(file, '../..')}. Install only one copy, or take Kafka from that one and start node with "--require flotilla/kafkajs/register".`,
      { code: 'FLOTILLA_SECOND_KAFKAJS' },
    );
    return;
  }
}
