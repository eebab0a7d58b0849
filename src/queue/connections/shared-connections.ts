/** The connections that the queues and workers of a process share, if their settings are equal. */
import { CLOSED_HERE } from '../../client/connection.ts';
import { addressOf, type Carrier, type Endpoint, type KafkaClient } from '../../client/kafka-client.ts';
import { entryOf } from '../../std/entry-of.ts';
import { BrokerPool, type PoolMachine } from './broker-pool.ts';
import { Prober } from './prober.ts';
import { type Held, SharedValues } from './shared-values.ts';

export interface Settings {
  /** From `settingsKey`. */
  readonly key: string;
  /** A client with connections of its own. */
  readonly newClient: (machine: PoolMachine, onDisconnected?: () => void) => KafkaClient;
}

export class SharedConnections {
  readonly #machine: PoolMachine;
  readonly #pools = new SharedValues<BrokerPool>();
  readonly #probers = new SharedValues<Prober>();

  /** The machine's timers must not keep the process alive, because a request can outlast the client that sent it. */
  constructor(machine: PoolMachine) {
    this.#machine = machine;
  }

  /** Closing it rejects its requests at once. Their connections stay open for the other clients. */
  newCarrier({ key, newClient }: Settings): Carrier {
    const pools = new Map<string, Held<BrokerPool>>();
    const rejections = new Set<(error: Error) => void>();
    const poolOf = (broker: Endpoint): BrokerPool => {
      const address = addressOf(broker);
      const open = (): BrokerPool => new BrokerPool(broker, () => newClient(this.#machine), this.#machine);
      return entryOf(pools, address, () => this.#pools.hold(`${address} ${key}`, open)).value;
    };
    return {
      askOnce: (broker, request, timeoutMs) =>
        new Promise((resolve, reject) => {
          rejections.add(reject);
          void poolOf(broker)
            .ask(request, timeoutMs)
            .then(resolve, reject)
            .finally(() => rejections.delete(reject));
        }),
      close() {
        for (const reject of rejections) reject(CLOSED_HERE);
        rejections.clear();
        for (const pool of pools.values()) pool.release();
      },
    };
  }

  /** A session needs a prober that connected before it did, so one that has lost its connection gets no new holders. */
  holdProber({ key, newClient }: Settings, broker: Endpoint): Held<Prober> {
    const open = (): Prober => {
      const retire = (): void => held.retire();
      const prober = new Prober(newClient(this.#machine, retire), broker);
      prober.connected.catch(retire);
      return prober;
    };
    const held = this.#probers.hold(`${addressOf(broker)} ${key}`, open);
    return held;
  }
}
