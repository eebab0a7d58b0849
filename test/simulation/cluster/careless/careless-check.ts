/**
 * Three careless programs use up the connections, the producer states and the memory for groups. Bystanders that need
 * the same things must keep their bound, also after a broker dies. The cluster is of no use afterwards.
 */
import { sleep } from '../../../../src/std/sleep.ts';
import { Violation } from '../../raft-oracle.ts';
import type { ClusterOracle } from '../cluster-oracle.ts';
import { newestImage } from '../node-image.ts';
import { createTopicOn, memberProbe, type Probe, producerProbe, readerProbe } from '../progress/probes.ts';
import { TrustingClient } from '../progress/trusting-client.ts';
import type { SimulatedNode } from '../simulated-node.ts';
import type { VirtualClientOptions } from '../virtual-client.ts';
import { CARELESS_LIMITS } from './careless-plan.ts';
import { OFFSET_METADATA_BYTES, ShortLivedClients } from './short-lived-clients.ts';

const CROWDED_TOPIC = 'crowded';
const CALM = { topic: 'calm', partitions: [0] };
const REQUEST_TIMEOUT_MS = 30_000;
const SETUP_MS = 90_000;
const PACE_MS = 1_500;
const RETRY_MS = 200;
const ROUNDS = 3;
/** Each careless program runs this many operations at a time. */
const CONCURRENCY = 8;
const FILLING_PACE_MS = 80;
const FULL_PACE_MS = 500;

export interface CarelessCheckOptions {
  readonly client: VirtualClientOptions;
  readonly oracle: ClusterOracle;
  /** At least three, with the properties of careless-plan.ts. */
  readonly nodes: readonly SimulatedNode[];
  readonly boundMs: number;
  /** Runs while the limits are used up, before the broker dies. */
  readonly whenFull?: () => Promise<void>;
}

export class CarelessCheck {
  readonly #options: CarelessCheckOptions;
  readonly #client: VirtualClientOptions;
  #isOver = false;

  constructor(options: CarelessCheckOptions) {
    this.#options = options;
    this.#client = { ...options.client, requestTimeoutMs: REQUEST_TIMEOUT_MS };
  }

  /** The caller advances the time. A missed bound is reported to `client.broken`. */
  async run(): Promise<void> {
    const { nodes, oracle, whenFull } = this.#options;
    const { random } = this.#client;
    const replicas = [nodes.slice(0, 3).map(({ brokerId }) => brokerId)];
    const admin = this.#newClient();
    for (const topic of [CROWDED_TOPIC, CALM.topic]) {
      await this.#complete('an admin client', () => createTopicOn(admin, topic, replicas), SETUP_MS);
    }
    const clients = new ShortLivedClients(this.#client, oracle, newestImage(nodes)!.topics.get(CROWDED_TOPIC)!);
    const { connections, producerStates, groupBytes } = CARELESS_LIMITS;
    await Promise.all([
      this.#overuse(() => clients.forgetProducer('forgetful'), connections * nodes.length),
      this.#overuse(() => clients.invoke('function'), 0.9 * producerStates),
      this.#overuse(
        () => clients.abandonGroup('abandoned', OFFSET_METADATA_BYTES),
        (2 * groupBytes) / OFFSET_METADATA_BYTES,
      ),
    ]);
    const bystanders: Record<string, Probe> = {
      'a new idempotent producer of the crowded partition': () => clients.invoke('shop'),
      'a new group': () => clients.abandonGroup('report', 0),
      'a group member': memberProbe(this.#newClient(), CALM, 'billing'),
      'a producer': producerProbe(this.#newClient(), CALM),
      'a reader': readerProbe(this.#newClient(), CALM),
    };
    await this.#expectProgress(bystanders);
    await whenFull?.();
    random.pick(nodes).crash(random, false);
    await this.#expectProgress(bystanders);
    this.#isOver = true;
    clients.ledger.judge();
  }

  /** Resolves after `count` attempts, and then continues more slowly. */
  #overuse(operation: Probe, count: number): Promise<void> {
    const { time, broken } = this.#client;
    let attempts = 0;
    return new Promise((resolve) => {
      const repeat = async (): Promise<void> => {
        while (!this.#isOver) {
          await Promise.all([operation(), sleep(time, attempts < count ? FILLING_PACE_MS : FULL_PACE_MS)]);
          if (++attempts >= count) resolve();
        }
      };
      for (let started = 0; started < CONCURRENCY; started++) repeat().catch(broken);
    });
  }

  async #expectProgress(bystanders: Readonly<Record<string, Probe>>): Promise<void> {
    for (let round = 0; round < ROUNDS; round++) {
      await Promise.all(Object.entries(bystanders).map(([name, probe]) => this.#complete(name, probe)));
      await sleep(this.#client.time, PACE_MS);
    }
  }

  async #complete(name: string, probe: Probe, boundMs = this.#options.boundMs): Promise<void> {
    const { time, broken } = this.#client;
    const timer = time.after(boundMs, () =>
      broken(new Violation(`Beside careless clients, ${name} makes no progress for ${boundMs} ms`)),
    );
    while (!(await probe())) await sleep(time, RETRY_MS);
    timer.cancel();
  }

  #newClient(): TrustingClient {
    const { random } = this.#client;
    return new TrustingClient({ ...this.#client, random: random.fork() }, random.pick(this.#options.nodes).port, false);
  }
}
