/** Decides whether a copy of kafkajs is repaired. The preload and the `Kafka` class both start here. */
import type { Admin, AdminConfig, Consumer, ConsumerConfig, Producer, ProducerConfig } from 'kafkajs';
import { hideCommittedStarts } from './consumer/forgotten-start.ts';
import { repairConsumer } from './consumer/repair-consumer.ts';
import { repairIdleTimer } from './idle-timer.ts';
import type { Load, Parts } from './internals.ts';
import { repairProducer } from './producer/repair-producer.ts';

const TESTED_VERSIONS = ['2.2.4'];
/** The preload and the class are separate bundles, and an application may use both. */
const IS_REPAIRED = Symbol.for('flotilla.kafkajs.isRepaired');

type Repair<Client, Config> = (client: Client, parts: Parts<Config>) => Client;

export interface Repairs {
  readonly producer: Repair<Producer, ProducerConfig>;
  readonly consumer: Repair<Consumer, ConsumerConfig>;
  readonly admin: Repair<Admin, AdminConfig>;
}

/** A copy's package.json. */
export interface Manifest {
  readonly name: string;
  readonly version: string;
}

export function repairsFor({ name, version }: Manifest, load: Load): Repairs {
  let hasWarned = false;

  function isWanted(): boolean {
    // It is read for each client, because applications load their .env files after the preload.
    if (!['', '0', 'false'].includes(process.env.FLOTILLA_NO_KAFKAJS_REPAIRS ?? '')) return false;
    // A fork numbers its versions itself, so they say nothing about its code.
    if (name === 'kafkajs' && TESTED_VERSIONS.includes(version)) return true;
    if (!hasWarned) {
      process.emitWarning(
        `${name} ${version} gets Flotilla's socket factory, but not its repairs. Install kafkajs ${TESTED_VERSIONS.at(-1)}, or set FLOTILLA_NO_KAFKAJS_REPAIRS=1 to silence this warning.`,
      );
    }
    hasWarned = true;
    return false;
  }

  function once<Client, Config>(
    repair: (client: Client, parts: Parts<Config>, load: Load) => void,
  ): Repair<Client, Config> {
    return (client, parts) => {
      if (IS_REPAIRED in parts.cluster) return client;
      const isRepaired = isWanted();
      Object.assign(parts.cluster, { [IS_REPAIRED]: isRepaired });
      if (!isRepaired) return client;
      repairIdleTimer(parts.cluster);
      repair(client, parts, load);
      return client;
    };
  }

  return { producer: once(repairProducer), consumer: once(repairConsumer), admin: once(hideCommittedStarts) };
}
