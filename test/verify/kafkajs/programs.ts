/** Ordinary kafkajs applications. Each runs under a steady load, for which its sleeps set the duration. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Trial } from './trial.ts';

const SETTLE_MS = 12_000;
/** Both systems have moved the leaders back by then. */
const BALANCED_MS = 20_000;

export interface Restartable {
  restart(id: number): Promise<void>;
}
export type Program = (trial: Trial, cluster: Restartable) => Promise<void>;

async function settle(trial: Trial, config: Parameters<Trial['produce']>[0] = {}): Promise<void> {
  await trial.produce(config);
  await sleep(SETTLE_MS);
  trial.measureFromNow();
}

/** A handler that acts on the next record of partition 0, once each time that it is armed. */
function trap(act: (offset: string) => unknown) {
  let isArmed = false;
  return {
    arm(): void {
      isArmed = true;
    },
    handle({ partition, message }: { partition: number; message: { offset: string } }): unknown {
      if (!isArmed || partition !== 0) return undefined;
      isArmed = false;
      return act(message.offset);
    },
  };
}

/** These leave the brokers alone, and so run at the same time. */
export const PROGRAMS: Readonly<Record<string, Program>> = {
  async 'a consumer starts'(trial) {
    await trial.consume();
    await trial.produce();
    await sleep(SETTLE_MS);
  },

  async 'a slow handler'(trial) {
    const { arm, handle } = trap(() => sleep(10_000));
    await trial.consume({ handle, concurrency: 3 });
    await settle(trial);
    // These two share a fetcher on both systems.
    trial.heldBack.add(0).add(3);
    arm();
    await sleep(12_000);
  },

  async 'a hung handler'(trial) {
    const { arm, handle } = trap(() => new Promise(() => undefined));
    await Promise.all([1, 2].map(() => trial.consume({ handle, sessionTimeout: 10_000 })));
    await settle(trial);
    arm();
    await sleep(20_000);
  },

  async 'a handler that throws'(trial) {
    const { arm, handle } = trap(() => Promise.reject(new Error('The database is down')));
    await trial.consume({ handle });
    await settle(trial);
    for (let failure = 0; failure < 2; failure++) {
      arm();
      await sleep(7_000);
    }
  },

  async 'a member joins and leaves'(trial) {
    await trial.consume();
    await settle(trial);
    const second = await trial.consume();
    await sleep(8_000);
    await second.disconnect();
    await sleep(8_000);
  },

  async 'pause and seek'(trial) {
    const { topic } = trial;
    const first = [{ topic, partitions: [0] }];
    const { arm, handle } = trap((offset) => consumer.seek({ topic, partition: 0, offset: `${Number(offset) - 9}` }));
    const consumer = await trial.consume({ handle });
    await settle(trial);
    consumer.pause(first);
    await sleep(3_000);
    consumer.resume(first);
    await sleep(3_000);
    arm();
    await sleep(6_000);
  },

  async 'a short request timeout'(trial) {
    await trial.consume();
    await settle(trial, { requestTimeout: 500 });
    for (let late = 0; late < 10; late++) {
      await trial.delayResponses(700 + 30 * late);
      await sleep(800);
    }
  },
};

export const rollingRestart: Program = async (trial, cluster) => {
  await trial.consume();
  await settle(trial);
  for (const id of [1, 2, 3]) await cluster.restart(id);
  await sleep(BALANCED_MS);
};
