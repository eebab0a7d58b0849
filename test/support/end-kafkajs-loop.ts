/**
 * A plain kafkajs consumer that is stopped just after a broker has come or gone blocks its process for ever (see
 * src/kafkajs/consumer/ignored-stop.ts). Many tests kill a broker and then disconnect, so here that loop ends by itself.
 */
import { createRequire } from 'node:module';
import type { Runner } from '../../src/kafkajs/consumer/internals.ts';

export const LOOP_TURNS_MAX = 1000;
const TURNS = Symbol.for('flotilla.turnsAfterStop');

type CountedRunner = Runner & { [TURNS]?: number };

const prototype: CountedRunner = createRequire(import.meta.url)('kafkajs/src/consumer/runner').prototype;

// This file runs again for each test file of a process.
if (prototype[TURNS] === undefined) {
  const { fetch } = prototype;
  prototype[TURNS] = 0;
  prototype.fetch = function (this: CountedRunner, nodeId): ReturnType<Runner['fetch']> {
    if (!this.running && ++this[TURNS]! >= LOOP_TURNS_MAX) void this.fetchManager.stop();
    return fetch.call(this, nodeId);
  };
}
