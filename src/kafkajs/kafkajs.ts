/** The entry point of `flotilla/kafkajs`. Its published types are in `kafkajs.d.cts`. */
import type { Admin, Consumer, KafkaConfig, Producer } from 'kafkajs';
import { entryOf } from '../std/entry-of.ts';
import { warnOfSecondCopy } from './copies.ts';
import { loadClient, loadEntryPoint, loaders, loadManifest } from './installed-copy.cjs';
import type { Cluster, Modules, Parts } from './internals.ts';
import { repairsFor } from './repairs.ts';
import { createSocketFactory } from './sockets/socket-factory.ts';
import { withRequire } from './with-require.ts';

export { createSocketFactory };

const manifest = withRequire(loadManifest);
const Client = withRequire(loadClient);
const modules = new Map<keyof Modules, unknown>();
const repairs = repairsFor(manifest, load);
const { producer, consumer, admin } = Client.prototype;
let hidesTracing = '__wrapped' in producer;

export class Kafka extends Client {
  readonly #retry: KafkaConfig['retry'];
  #newestCluster: Cluster | undefined;

  // Tracing libraries wrap these methods of kafkajs's own class, so overrides would replace the traced `send`.
  static {
    Client.prototype.producer = function (config = {}): Producer {
      const plain = producer.call(this, config);
      if (!(#retry in this)) return plain;
      const { send } = plain;
      const repaired = repairs.producer(plain, this.#partsOf(config));
      if (hidesTracing && repaired.send !== send) warnOfTracing();
      return repaired;
    };
    Client.prototype.consumer = function (config): Consumer {
      const plain = consumer.call(this, config);
      return #retry in this
        ? repairs.consumer(plain, this.#partsOf({ ...config, retry: config.retry ?? { retries: 5 } }))
        : plain;
    };
    Client.prototype.admin = function (config = {}): Admin {
      const plain = admin.call(this, config);
      return #retry in this ? repairs.admin(plain, this.#partsOf(config)) : plain;
    };
  }

  constructor(config: KafkaConfig) {
    // That is the moment at which tracing libraries act.
    withRequire(loadEntryPoint);
    warnOfSecondCopy(manifest, load('errors'));
    super({ ...config, socketFactory: config.socketFactory ?? createSocketFactory() });
    this.#retry = config.retry;
    const key = Object.getOwnPropertySymbols(this).find(({ description }) => description?.endsWith(':createCluster'))!;
    const createCluster = Reflect.get(this, key) as (options: object) => Cluster;
    Reflect.set(this, key, (options: object): Cluster => {
      this.#newestCluster = Object.assign(createCluster(options), { clientRetry: this.#retry });
      return this.#newestCluster;
    });
  }

  #partsOf<Config extends Pick<KafkaConfig, 'retry'>>(config: Config): Parts<Config> {
    return { ...config, retry: { ...this.#retry, ...config.retry }, cluster: this.#newestCluster! };
  }
}

/** Every request calls this, so each module is required only once. */
function load<Path extends keyof Modules>(path: Path): Modules[Path] {
  return entryOf(modules, path, () => withRequire(loaders[path])) as Modules[Path];
}

function warnOfTracing(): void {
  hidesTracing = false;
  process.emitWarning(
    'kafkajs was instrumented before flotilla/kafkajs was loaded, so sends are not traced. Import flotilla/kafkajs before kafkajs, or start node with "--require flotilla/kafkajs/register".',
  );
}
