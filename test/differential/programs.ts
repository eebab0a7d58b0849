/** Small programs for one kafkajs producer, and what happens to its topics, its link and its brokers meanwhile. */
import * as fc from 'fast-check';
import type { Link } from '../support/shaped-link.ts';

export const TOPIC_COUNT = 2;
export const BROKERS = [1, 2, 3];

export interface Options {
  readonly acks: -1 | 0 | 1;
  readonly compression: 0 | 1;
  readonly timeout: number;
}

export interface Call extends Options {
  /** With several topics, it is a `sendBatch`. */
  readonly topics: readonly number[];
  /** Each topic gets a record for each key. */
  readonly keys: readonly (number | null)[];
  /** The topic rejects such a record. */
  readonly isTooLarge: boolean;
}

/** `waves`: the second half is called while the first is under way. */
export type Pace = 'together' | 'waves' | 'awaited';

export type Fault =
  | { readonly kind: 'kill' | 'restart' | 'isolate'; readonly broker: number }
  | { readonly kind: 'lost response' | 'rejection' };

export interface Sends {
  readonly kind: 'sends';
  readonly calls: readonly Call[];
  readonly pace: Pace;
  readonly link: Link;
  readonly fault: Fault | undefined;
}

export interface TransactionStep {
  readonly kind: 'transaction';
  readonly calls: readonly Call[];
  readonly end: 'commit' | 'abort' | 'abort with a send to a missing topic';
  readonly fault: Fault | undefined;
}

export type Step =
  | Sends
  | TransactionStep
  | { readonly kind: 'reconnect' }
  | { readonly kind: 'grow'; readonly topic: number; readonly by: number; readonly without: number | undefined }
  | { readonly kind: 'recreate'; readonly topic: number; readonly partitions: number };

export interface Program {
  readonly idempotent: boolean;
  readonly metadataMaxAge: number;
  readonly partitions: number;
  readonly steps: readonly Step[];
}

const rarely = <T>(arbitrary: fc.Arbitrary<T>): fc.Arbitrary<T | undefined> =>
  fc.oneof({ arbitrary: fc.constant(undefined), weight: 2 }, arbitrary);
const topic = fc.nat(TOPIC_COUNT - 1);
const broker = fc.constantFrom(...BROKERS);
const partitions = fc.integer({ min: 1, max: 4 });

const call: fc.Arbitrary<Call> = fc.record({
  acks: fc.constantFrom(-1, 1, 0),
  compression: fc.constantFrom(0, 1),
  timeout: fc.constantFrom(30_000, 20_000),
  topics: fc.uniqueArray(topic, { minLength: 1 }),
  keys: fc.array(fc.option(fc.nat(7)), { minLength: 1, maxLength: 3 }),
  isTooLarge: fc.nat(49).map((drawn) => drawn === 25),
});
const calls = fc.array(call, { minLength: 1, maxLength: 16, size: 'max' });

const fault = rarely<Fault>(
  fc.oneof(
    fc.record({ kind: fc.constantFrom('lost response', 'rejection') }),
    fc.record({ kind: fc.constantFrom('kill', 'restart', 'isolate'), broker }),
  ),
);

const sends: fc.Arbitrary<Sends> = fc.record({
  kind: fc.constant('sends'),
  calls,
  pace: fc.constantFrom('together', 'waves', 'awaited'),
  link: fc.constantFrom('near', 'far', 'near', 'far', 'narrow'),
  fault,
});

const transaction: fc.Arbitrary<TransactionStep> = fc.record({
  kind: fc.constant('transaction'),
  calls,
  end: fc.constantFrom('commit', 'abort', 'commit', 'abort with a send to a missing topic'),
  fault,
});

const change: fc.Arbitrary<Step> = fc.oneof(
  fc.record({ kind: fc.constant('reconnect') }),
  fc.record({
    kind: fc.constant('grow'),
    topic,
    by: partitions,
    without: fc.option(broker, { nil: undefined, freq: 2 }),
  }),
  fc.record({ kind: fc.constant('recreate'), topic, partitions }),
);

/** A change shows only in the calls that follow it. */
const scene: fc.Arbitrary<Step[]> = fc
  .tuple(fc.array(change, { maxLength: 2 }), fc.oneof({ arbitrary: sends, weight: 3 }, transaction))
  .map(([changes, work]) => [...changes, work]);

export const programs: fc.Arbitrary<Program> = fc.record({
  idempotent: fc.boolean(),
  metadataMaxAge: fc.constantFrom(300_000, 1),
  partitions,
  steps: fc.array(scene, { minLength: 1, maxLength: 3 }).map((scenes) => scenes.flat()),
});
