import type { BrokerConfig } from '../../broker/config/broker-config.ts';
import { BrokerInstance } from '../../server/broker-instance.ts';
import type { ClosableMachine } from '../../server/broker-machine.ts';

/** One start of a broker in this thread. It takes the place of a broker's process. */
export class EmbeddedBroker {
  /** Resolves when clients are served, or when the broker is killed before that. */
  readonly started: Promise<void>;
  readonly config: BrokerConfig;
  instance: BrokerInstance | undefined;
  isServing = false;
  readonly #machine: Promise<ClosableMachine>;
  #onKill = (): void => {};
  /** What a killed broker was waiting for never settles, so each wait races with this. */
  readonly #killed = new Promise<void>((resolve) => {
    this.#onKill = resolve;
  });
  #closed: Promise<void> | undefined;

  constructor(config: BrokerConfig, machine: Promise<ClosableMachine>, onFailure: (error: unknown) => void) {
    this.config = config;
    this.#machine = machine;
    this.started = Promise.race([this.#start(onFailure), this.#killed]).catch((error: unknown) => {
      void this.kill();
      throw error;
    });
  }

  get isAlive(): boolean {
    return this.#closed === undefined;
  }

  /** A graceful stop. */
  async stop(): Promise<void> {
    try {
      if (this.isAlive) await Promise.race([this.instance?.stop(), this.#killed]);
    } finally {
      await this.kill();
    }
  }

  /** Resolves when the ports and the disk are free. */
  kill(): Promise<void> {
    this.#onKill();
    this.#closed ??= this.#machine.then(
      (machine) => machine.close(),
      () => undefined,
    );
    return this.#closed;
  }

  async #start(onFailure: (error: unknown) => void): Promise<void> {
    const machine = await this.#machine;
    if (!this.isAlive) return;
    this.instance = new BrokerInstance(this.config, machine, (error) => {
      if (this.isAlive) onFailure(error);
      void this.kill();
    });
    await this.instance.start();
    this.isServing = true;
  }
}
