/**
 * `flotilla/kafkajs/register` replaces the default socket factory in every copy of kafkajs that is loaded after it.
 * kafkajs is CommonJS, so it gets that default through `require`, even if the application imports it.
 */
import { readFileSync } from 'node:fs';
import Module, { createRequire } from 'node:module';
import { join } from 'node:path';
import { createSocketFactory } from './sockets/socket-factory.ts';

/** The module of kafkajs that defines `Kafka`, and how it names the function that makes the default factory. */
const CLIENT_FILE = join('/src', 'index.js');
const DEFAULT_FACTORY = './network/socketFactory';

/** The folder's name says nothing, because a package can be installed under an alias. */
function isKafkajsClient(file: string | null | undefined): boolean {
  if (!file?.endsWith(CLIENT_FILE)) return false;
  try {
    return JSON.parse(readFileSync(join(file, '../../package.json'), 'utf8')).name === 'kafkajs';
  } catch {
    return false;
  }
}

const ordinary = Module.prototype.require;
Module.prototype.require = function (this: Module | undefined, id: string): unknown {
  return id === DEFAULT_FACTORY && isKafkajsClient(this?.filename) ? createSocketFactory : ordinary.call(this, id);
} as typeof ordinary;

const { cache } = createRequire(process.execPath);
if (Object.values(cache).some((each) => each?.loaded && isKafkajsClient(each.filename))) {
  process.emitWarning(
    'kafkajs was loaded before flotilla/kafkajs/register, so its clients keep plain sockets. Make "--require flotilla/kafkajs/register" the first option of node.',
  );
}
