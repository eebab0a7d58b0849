/** A cluster that keeps its WAL segments, with topics whose every record is known. */
import type { PartitionStateMachine } from '../../../../src/broker/partition/partition-state-machine.ts';
import { iterateBatches } from '../../../../src/kafka-protocol/record-batch.ts';
import { encodeRecordBatch, readRecords } from '../../../../src/kafka-protocol/records.ts';
import { isKeptPath } from '../../cluster/disk-damage.ts';
import type { KeptPlan } from '../../cluster/kept/kept-plan.ts';
import { whyUncollected } from '../../cluster/kept/why-uncollected.ts';
import type { SimulatedNode } from '../../cluster/simulated-node.ts';
import { Violation } from '../../raft-oracle.ts';
import { StoryCluster } from '../story-cluster.ts';

export const STEP_MS = 30_000;
export const NEVER_MS = 2 ** 30;
const LARGE_BYTES = 9_000;

/** Only files that nothing needs are collected. */
const PLAN: KeptPlan = {
  heavyShare: 1,
  entryBytesMin: 2_000,
  checkMs: 100,
  idleMs: NEVER_MS,
  deadShareMax: 1e6,
  settleMs: 0,
  retryMs: 200,
  blockRows: 4,
};

export class KeptStage extends StoryCluster {
  /** The values that were sent to each topic, and how many of them are acknowledged. */
  readonly #sent = new Map<string, { readonly values: Buffer[]; acknowledged: number }>();

  constructor(seed: number, plan: Partial<KeptPlan> = {}, properties: Readonly<Record<string, string>> = {}) {
    super(seed, undefined, { 'disk.check.interval.ms': '100', 'log.segment.bytes': '100000', ...properties });
    this.kept = { ...PLAN, ...plan };
  }

  /** Its topics have no other replica unless a scenario says so, so no repair can hide a loss. */
  get node(): SimulatedNode {
    return this.nodes[0]!;
  }

  async begin(topics: readonly string[], brokerIds: readonly number[] = [1]): Promise<void> {
    await this.form();
    for (const topic of topics) await this.createTopic(topic, [], brokerIds);
  }

  /** Every fifth record is too small to stay in the WAL. Returns the values. */
  async write(topics: readonly string[], rounds: number, copies = 1): Promise<Buffer[]> {
    const values: Buffer[] = [];
    for (let round = 0; round < rounds; round++) {
      for (const topic of topics) {
        const sent = this.#sent.get(topic) ?? { values: [], acknowledged: 0 };
        const sizeBytes = sent.values.length % 5 === 4 ? 200 : this.random.between(LARGE_BYTES / 3, LARGE_BYTES);
        const value = Buffer.from(this.random.bytes(sizeBytes));
        this.#sent.set(topic, sent);
        sent.values.push(value);
        const batch = encodeRecordBatch([{ timestamp: this.time.wallMs(), key: value.subarray(0, 8), value }]);
        for (let left = copies; left > 0; left--)
          await this.appendBatch(topic, batch, STEP_MS, `A record for ${topic} is not acknowledged`);
        sent.acknowledged++;
        values.push(value);
      }
    }
    return values;
  }

  machineOf(topic: string, node = this.node): PartitionStateMachine {
    return this.replicaOf(node, topic)!.stateMachine as PartitionStateMachine;
  }

  keptPaths(node = this.node): string[] {
    return node.disk.paths().filter(isKeptPath);
  }

  mapPaths(): string[] {
    return this.node.disk.paths().filter((path) => path.endsWith('.map'));
  }

  /** The kept files that the WAL has released. */
  releasedPaths(node = this.node): string[] {
    return [...node.keptFiles!.byId.values()].filter(({ isInWal }) => !isInWal).map(({ path }) => path);
  }

  /** Reads the topic from the node's files, past its cache. A retry may have stored a record twice. */
  async readFiles(topic: string, node = this.node): Promise<Buffer[]> {
    const { log } = this.machineOf(topic, node);
    const values: Buffer[] = [];
    await log.writeOutNow();
    for (const segment of [...log.segments]) {
      for (let offset = segment.baseOffset; offset < segment.nextOffset;) {
        const read = (await log.readFile(segment, offset, 20_000, segment.writtenBytes))!;
        for (const batch of iterateBatches(read.bytes)) values.push(Buffer.from(readRecords(batch)[0]!.value!));
        offset = read.nextOffset;
      }
    }
    return values.filter((value, at) => !values[at - 1]?.equals(value));
  }

  async expectRecords(topic: string, node = this.node): Promise<void> {
    await this.until(() => this.leaderOf(topic) !== undefined, STEP_MS, `${topic} has no leader`);
    const found = await this.step(this.readFiles(topic, node));
    const { values, acknowledged } = this.#sent.get(topic)!;
    const wrong = values.slice(0, acknowledged).findIndex((value, at) => !found[at]?.equals(value));
    if (wrong >= 0) throw new Violation(`Record ${wrong} of ${topic} is lost or changed`);
  }

  async expectCollected(): Promise<void> {
    const isDone = (): boolean => whyUncollected(this.node) === undefined;
    await this.until(isDone, STEP_MS, 'Kept files are not collected').catch((error: Error) => {
      throw new Violation(`${error.message}: ${whyUncollected(this.node)}`);
    });
  }

  async startNode(): Promise<void> {
    this.node.start();
    await this.until(() => this.node.state === 'running', STEP_MS, 'The broker does not start');
  }

  async restart(): Promise<void> {
    await this.step(this.node.stop());
    await this.startNode();
  }
}
