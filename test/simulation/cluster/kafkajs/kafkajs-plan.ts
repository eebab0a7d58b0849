/** The kafkajs clients that a seed draws. */
import type { SeededRandom } from '../../../../src/std/seeded-random.ts';
import type { Draw } from '../draw.ts';
import { type ClientSettings, DEFAULT_SETTINGS } from './client-process.ts';

export interface SenderPlan {
  readonly kind: 'default' | 'idempotent' | 'transactional';
  readonly isKeyed: boolean;
  /** Sends at a time; 1: each is awaited. */
  readonly concurrency: number;
  /** Records per send, or 0 for a random count. 61 is prime, so a keyless retry moves records between partitions. */
  readonly count: 0 | 1 | 61;
  readonly isCompressed: boolean;
  readonly hasOneAddress: boolean;
  readonly settings: ClientSettings;
}

export interface KafkajsPlan {
  readonly seed: number;
  /** With two, senders use `sendBatch()`. */
  readonly topics: number;
  readonly partitions: number;
  readonly senders: readonly SenderPlan[];
  /** For each consumer, whether it reads committed records only. */
  readonly consumers: readonly boolean[];
  /** The mean pause between two sends. */
  readonly paceMs: number;
  /** The share of the responses to Produce that are lost with their connection. */
  readonly lostResponses: number;
  /** An operator exempts clients from the gateway now and then. */
  readonly turnsSwitch: boolean;
}

const SHARE = 0.37;
/** Busy runs last seconds, in which the default settings reach few retries and no timeout. */
const SETTINGS: readonly ClientSettings[] = [
  DEFAULT_SETTINGS,
  { ...DEFAULT_SETTINGS, initialRetryMs: 20, retries: 12 },
  { ...DEFAULT_SETTINGS, initialRetryMs: 20, retries: 1, metadataMaxAgeMs: 500 },
  { initialRetryMs: 20, retries: 3, metadataMaxAgeMs: 1_000, requestTimeoutMs: 400 },
];

export function drawKafkajs(draw: Draw): KafkajsPlan | undefined {
  if (!draw('kafkajs').chance(SHARE)) return undefined;
  const topics = draw('kafkajs.topics').pick([1, 1, 2]);
  return {
    seed: draw('kafkajs.seed').uint32(),
    topics,
    partitions: topics === 1 ? draw('kafkajs.partitions').pick([2, 3, 6]) : 2,
    senders: Array.from({ length: draw('kafkajs.senders').between(2, 4) }, (_, at) =>
      drawSender(draw(`kafkajs.sender${at}`)),
    ),
    consumers: draw('kafkajs.consumers').pick([[true], [false], [true, false]]),
    paceMs: draw('kafkajs.paceMs').pick([40, 100]),
    lostResponses: draw('kafkajs.lostResponses').pick([0, 0.04, 0.15]),
    turnsSwitch: draw('kafkajs.turnsSwitch').chance(0.2),
  };
}

export function drawSender(random: SeededRandom): SenderPlan {
  return {
    kind: random.pick(['default', 'idempotent', 'idempotent', 'transactional']),
    isKeyed: random.chance(0.5),
    concurrency: random.pick([1, 1, 4]),
    count: random.pick([0, 1, 61]),
    isCompressed: random.chance(0.25),
    hasOneAddress: random.chance(0.8),
    settings: random.pick(SETTINGS),
  };
}
