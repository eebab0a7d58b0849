/**
 * Holds one fault in a healthy cluster, and checks that every operation of every client ends within a bound meanwhile.
 * The fault never ends, so the cluster is of no use afterwards.
 */

import { sleep } from '../../../../src/std/sleep.ts';
import { Violation } from '../../raft-oracle.ts';
import type { ClusterOracle } from '../cluster-oracle.ts';
import { newestImage } from '../node-image.ts';
import type { SimulatedNode } from '../simulated-node.ts';
import type { VirtualClientOptions } from '../virtual-client.ts';
import { type FaultScene, HELD_FAULTS, type HeldFault, type HeldFaultName } from './held-faults.ts';
import { KafkajsProbes } from './kafkajs-probes.ts';
import {
  adminProbe,
  createTopicOn,
  memberProbe,
  type Probe,
  producerIdProbe,
  producerProbe,
  readerProbe,
  transactionProbe,
} from './probes.ts';
import { TrustingClient } from './trusting-client.ts';

const PROBED = { topic: 'probed', partitions: [0, 1, 2] };
const KAFKAJS_TOPIC = 'probed-by-kafkajs';
const KEY_TYPE = { group: 0, transaction: 1 };
const REPLICAS = 3;
/** The default of real clients. A short timeout would hide a broker that keeps its clients waiting. */
const REQUEST_TIMEOUT_MS = 30_000;
const HEALTHY_BOUND_MS = 90_000;
/** Long enough for silent links to be closed, and for the leader balancer to run. */
const HOLD_MS = 8_000;
const PACE_MS = 1_500;
const RETRY_MS = 200;

export interface ProgressBounds {
  readonly sendMs: number;
  /** For reads, rebalances, transactions and admin calls. */
  readonly otherMs: number;
}

export interface ProgressCheckOptions extends FaultScene {
  readonly fault: HeldFaultName;
  readonly bounds: ProgressBounds;
  readonly client: Omit<VirtualClientOptions, 'random'>;
  readonly oracle: ClusterOracle;
  readonly hasKafkajs: boolean;
  readonly log: (line: string) => void;
}

interface Prober {
  readonly name: string;
  readonly probe: Probe;
  readonly boundMs: number;
  /** A broker reserves producer ids in blocks, and a topic is created once, so these must not happen before the fault. */
  readonly waitsForFault?: true;
}

export class ProgressCheck {
  readonly #options: ProgressCheckOptions;
  readonly #fault: HeldFault;
  readonly #nodes: readonly SimulatedNode[];
  #slowest = { name: '', share: 0 };

  constructor(options: ProgressCheckOptions) {
    this.#options = options;
    this.#fault = HELD_FAULTS[options.fault];
    this.#nodes = [options.victim, ...options.others];
  }

  /** The caller advances the time. A missed bound is reported to `client.broken`. */
  async run(): Promise<void> {
    const { time, random, fault, victim, others, log } = this.#options;
    const probers = await this.#prepare();
    const faultAfterMs = random.below(PACE_MS);
    const situation = `${fault} at broker ${victim.brokerId} (next: ${others[0]!.brokerId})`;
    time.after(faultAfterMs, () => {
      log(`holding ${situation}`);
      this.#fault.begin(this.#options);
    });
    const untilMs = time.now + faultAfterMs + HOLD_MS;
    // Everyone continues until each has completed an operation that began after the hold, as readers need producers.
    const unfinished = new Set(probers);
    const repeat = async (prober: Prober): Promise<void> => {
      await sleep(time, random.below(PACE_MS) + (prober.waitsForFault ? faultAfterMs : 0));
      while (unfinished.size > 0) {
        const isLate = time.now >= untilMs;
        await this.#complete(prober, `With ${situation}`);
        if (isLate) unfinished.delete(prober);
        await sleep(time, PACE_MS);
      }
    };
    await Promise.race(probers.map(repeat));
    log(`the closest to its bound was ${this.#slowest.name}, with ${Math.round(100 * this.#slowest.share)}%`);
  }

  /** Creates the topics with leaders on the victim and the next two brokers, and lets the clients connect. */
  async #prepare(): Promise<Prober[]> {
    const { victim, others, oracle, client, random, hasKafkajs } = this.#options;
    const succeed = (name: string, probe: Probe): Promise<void> =>
      this.#complete({ name, probe, boundMs: HEALTHY_BOUND_MS }, 'In a healthy cluster');
    const admin = this.#clientAt(victim, true);
    const replicas = PROBED.partitions.map((at) => this.#replicasFrom(this.#nodes[at]!));
    for (const topic of [PROBED.topic, KAFKAJS_TOPIC])
      await succeed('an admin client', () => createTopicOn(admin, topic, replicas));
    const kafkajs = new KafkajsProbes(
      { ...client, random },
      oracle,
      newestImage(this.#nodes)!.topics.get(KAFKAJS_TOPIC)!,
    );
    const probers = [
      ...(await this.#probersAt(victim, others[0]!)),
      ...(await this.#probersAt(others[0]!, victim)),
      ...(hasKafkajs ? this.#kafkajsProbers(kafkajs) : []),
    ];
    await Promise.all(probers.filter((each) => !each.waitsForFault).map(({ name, probe }) => succeed(name, probe)));
    return probers;
  }

  /** Clients that ask `home`, and whose coordinators and new topic are on `far` if possible. */
  async #probersAt(home: SimulatedNode, far: SimulatedNode): Promise<Prober[]> {
    const { sendMs, otherMs } = this.#options.bounds;
    const serves = home !== this.#options.victim || this.#fault.victimServes === true;
    const client = (): TrustingClient => this.#clientAt(home, serves);
    const groupId = await this.#keyAt(far, KEY_TYPE.group);
    const transactionalId = await this.#keyAt(far, KEY_TYPE.transaction);
    const probers: Prober[] = [
      { name: 'a producer', boundMs: sendMs, probe: producerProbe(client(), PROBED) },
      { name: 'a reader', boundMs: otherMs, probe: readerProbe(client(), PROBED) },
      { name: 'a group member', boundMs: otherMs, probe: memberProbe(client(), PROBED, groupId) },
      { name: 'a transaction', boundMs: otherMs, probe: transactionProbe(client(), PROBED, transactionalId) },
    ];
    if (serves) {
      const admin = adminProbe(client(), `created-at-${home.brokerId}`, this.#replicasFrom(far));
      probers.push(
        { name: 'a new producer', boundMs: sendMs, probe: producerIdProbe(client()), waitsForFault: true },
        { name: 'an admin client', boundMs: otherMs, probe: admin, waitsForFault: true },
      );
    }
    return probers.map((prober) => ({ ...prober, name: `${prober.name} of broker ${home.brokerId}` }));
  }

  /** Gateways are chosen by a hash, so it takes several producers to hit the victim. */
  #kafkajsProbers(kafkajs: KafkajsProbes): Prober[] {
    const { victim, bounds } = this.#options;
    return [
      ...this.#nodes.map(({ port }) => ({
        name: 'a kafkajs producer',
        boundMs: bounds.sendMs,
        probe: kafkajs.producer(port),
      })),
      { name: 'a kafkajs consumer', boundMs: bounds.otherMs, probe: kafkajs.consumer(victim.port) },
    ];
  }

  /** A key that the broker coordinates, if it coordinates any. */
  async #keyAt(node: SimulatedNode, keyType: number): Promise<string> {
    const client = this.#clientAt(node, true);
    const keys = this.#nodes.map((_, at) => `prober-${node.brokerId}-${keyType}-${at}`);
    for (const key of keys) if ((await client.coordinatorOf(key, keyType)) === node.port) return key;
    return keys[0]!;
  }

  #replicasFrom(leader: SimulatedNode): number[] {
    const first = this.#nodes.indexOf(leader);
    return [...this.#nodes, ...this.#nodes].slice(first, first + REPLICAS).map(({ brokerId }) => brokerId);
  }

  #clientAt({ port }: SimulatedNode, isPinned: boolean): TrustingClient {
    const { client, random } = this.#options;
    return new TrustingClient(
      { ...client, random: random.fork(), requestTimeoutMs: REQUEST_TIMEOUT_MS },
      port,
      isPinned,
    );
  }

  async #complete({ name, probe, boundMs }: Prober, situation: string): Promise<void> {
    const { time, client } = this.#options;
    const beganMs = time.now;
    const timer = time.after(boundMs, () =>
      client.broken(new Violation(`${situation}, ${name} makes no progress for ${boundMs} ms`)),
    );
    while (!(await probe())) await sleep(time, RETRY_MS);
    timer.cancel();
    const share = (time.now - beganMs) / boundMs;
    if (share > this.#slowest.share) this.#slowest = { name, share };
  }
}
