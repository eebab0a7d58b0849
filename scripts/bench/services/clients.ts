import { randomUUID } from 'node:crypto';
import { createRequire } from 'node:module';
import kafkajs, { type Kafka, type KafkaConfig } from 'kafkajs';
import { builtFile } from '../../../test/support/build.ts';
import type { Context } from '../workload.ts';

export const VARIANTS = ['plain', 'repaired'] as const;
export type Variant = (typeof VARIANTS)[number];

export const PARTITIONS = 12;
export const VALUE = 'x'.repeat(200);

/** The repairs come from the bundle, as in an application, because tsx makes their source slower. */
export function clientOf({ bootstrap }: Context, variant: Variant, config: Partial<KafkaConfig> = {}): Kafka {
  const library: Pick<typeof kafkajs, 'Kafka'> =
    variant === 'plain' ? kafkajs : createRequire(import.meta.url)(builtFile('kafkajs.cjs'));
  return new library.Kafka({
    clientId: randomUUID(),
    brokers: bootstrap.split(','),
    logLevel: kafkajs.logLevel.NOTHING,
    ...config,
  });
}

/** A new consumer reads at its gateway for 4 s, and pauses for a second when it moves to the replicas. */
export function consumerWarmupSeconds({ warmupSeconds }: Context): number {
  return Math.max(warmupSeconds, 6);
}
