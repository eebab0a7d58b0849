/**
 * `flotilla/kafkajs/register` gives the socket factory and the repairs to every copy of kafkajs that is loaded after it.
 * kafkajs is CommonJS, so it gets its parts through `require`, even if the application imports it. Tracing libraries
 * wrap its `Kafka` class, and so see the repaired clients.
 */
import Module, { createRequire } from 'node:module';
import { join } from 'node:path';
import type { KafkaConfig } from 'kafkajs';
import { entryOf } from '../std/entry-of.ts';
import { manifestOfClient } from './copies.ts';
import { type Repairs, repairsFor } from './repairs.ts';
import { createSocketFactory } from './sockets/socket-factory.ts';

/** How the module of kafkajs that defines `Kafka` names the functions that make its parts. */
const PARTS = new Map<string, keyof Repairs | 'socketFactory' | 'cluster'>([
  ['./cluster', 'cluster'],
  ['./network/socketFactory', 'socketFactory'],
  ['./producer', 'producer'],
  ['./consumer', 'consumer'],
  ['./admin', 'admin'],
]);

function keepingRetry(Cluster: new (options: KafkaConfig) => object): unknown {
  return class extends Cluster {
    readonly clientRetry: KafkaConfig['retry'];

    constructor(options: KafkaConfig) {
      super(options);
      this.clientRetry = options.retry;
    }
  };
}

const copies = new Map<Module | undefined, Repairs>();
const ordinary = Module.prototype.require;
Module.prototype.require = function (this: Module | undefined, id: string): unknown {
  const part = PARTS.get(id);
  const manifest = part && manifestOfClient(this?.filename);
  if (part === undefined || manifest === undefined) return ordinary.call(this, id);
  if (part === 'socketFactory') return createSocketFactory;
  if (part === 'cluster') return keepingRetry(ordinary.call(this, id));
  const repairs = entryOf(copies, this, () => repairsFor(manifest, (path) => ordinary.call(this, `./${path}`)));
  const create = ordinary.call(this, id);
  return (parts: never): unknown => repairs[part](create(parts), parts);
} as typeof ordinary;

const { cache } = createRequire(process.execPath);
const loaded = Object.keys(cache).filter((file) => cache[file]?.loaded && manifestOfClient(file) !== undefined);
// `flotilla/kafkajs` loads this file without the package's entry point, which can then still get a repaired one.
for (const file of loaded) delete cache[file];
if (loaded.some((file) => cache[join(file, '../../index.js')]?.loaded)) {
  process.emitWarning(
    'kafkajs was loaded before flotilla/kafkajs/register, so its clients get neither the repairs nor the socket factory. Make "--require flotilla/kafkajs/register" the first option of node.',
  );
}
