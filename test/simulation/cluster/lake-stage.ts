/** The Iceberg export of a simulated cluster, with its faults, operator and oracle. */
import { PartitionStateMachine } from '../../../src/broker/partition/partition-state-machine.ts';
import type { TableMetadata } from '../../../src/iceberg/table-metadata.ts';
import { groupId } from '../../../src/std/brands.ts';
import { SeededRandom } from '../../../src/std/seeded-random.ts';
import { Violation } from '../raft-oracle.ts';
import type { SimulatedTime } from '../simulated-clock.ts';
import type { ClusterPlan } from './cluster-plan.ts';
import { COMBINED } from './combined/combined-plan.ts';
import type { CombinedTopic } from './combined/combined-topic.ts';
import type { KeyedHistory } from './combined/keyed-history.ts';
import type { Coverage } from './coverage.ts';
import { LakeFaults } from './lake-faults.ts';
import { LakeOperator } from './lake-operator.ts';
import { LakeOracle } from './lake-oracle.ts';
import { type LakePlan, ROOMY_HOLD_BYTES } from './lake-plan.ts';
import { newestImage } from './node-image.ts';
import type { SimulatedClientNetwork } from './simulated-client-network.ts';
import { SimulatedLake } from './simulated-lake.ts';
import { CLIENT_PORT_FIRST, type SimulatedNode } from './simulated-node.ts';
import type { Tempo } from './tempo.ts';
import { VirtualClient } from './virtual-client.ts';

export interface LakeStageOptions {
  readonly time: SimulatedTime;
  readonly plan: ClusterPlan;
  readonly clients: SimulatedClientNetwork;
  readonly tempo: Tempo;
  /** Deletes the oldest records of the trimmed topic. Returns false if there are none. */
  readonly deleteRecords: () => boolean;
  readonly fail: (error: unknown) => void;
  readonly log: (line: string) => void;
}

export class LakeStage {
  readonly lake: SimulatedLake;
  readonly oracle: LakeOracle;
  readonly faults: LakeFaults;
  readonly #plan: LakePlan;
  readonly #operator: LakeOperator;

  constructor(plan: LakePlan, options: LakeStageOptions) {
    const { time, plan: clusterPlan, clients, tempo, fail, log } = options;
    this.#plan = plan;
    const changed = (table: string, metadata: TableMetadata): void => {
      try {
        this.oracle.changed(table, metadata);
      } catch (error) {
        fail(error);
      }
    };
    this.lake = new SimulatedLake(time, plan, changed);
    this.oracle = new LakeOracle(this.lake);
    const client = new VirtualClient({
      time,
      network: clients,
      random: new SeededRandom(plan.seed + 1),
      bootstrap: Array.from({ length: clusterPlan.brokers }, (_, at) => CLIENT_PORT_FIRST + at + 1),
      requestTimeoutMs: clusterPlan.requestTimeoutMs,
      tempo,
      broken: fail,
    });
    this.#operator = new LakeOperator(client, { catalog: this.lake.tables.shared(), log });
    this.faults = new LakeFaults({
      ...options,
      lake: this.lake,
      operator: this.#operator,
      tables: () => this.oracle.tables(),
      rejecting: () => this.oracle.rejecting(),
    });
  }

  /** What is not in the tables yet; undefined if everything is. */
  missing(nodes: readonly SimulatedNode[]): string | undefined {
    const image = newestImage(nodes);
    if (image === undefined) return 'nobody knows the topics';
    return this.oracle.missing(image, (group) => Math.max(...nodes.map((node) => logStartOf(node, group))));
  }

  /** Replays the dead letters if the plan says so. Call once everything is exported. */
  async tidyUp(nodes: readonly SimulatedNode[]): Promise<void> {
    if (!this.#plan.endsReplayed) return;
    // A topic that stayed deleted has no exporter to ask.
    const names = this.oracle.rejecting().filter((name) => newestImage(nodes)!.topics.has(name));
    await Promise.all(names.map((name) => this.#operator.replayAll(name)));
  }

  /** Compares tables and topics record by record. `mayLose`: records of `topics` may have been deleted unexported. */
  async compare(
    nodes: readonly SimulatedNode[],
    { topics, mayLose }: { topics: readonly string[]; mayLose: boolean },
    combined: CombinedTopic | undefined,
    historyOf: (groupId: number) => KeyedHistory | undefined,
  ): Promise<void> {
    const isHoldRoomy = this.#plan.properties['iceberg.retention.hold.bytes'] === `${ROOMY_HOLD_BYTES}`;
    const loses = mayLose || !isHoldRoomy || this.faults.effects.deleteUnexported !== undefined;
    await this.oracle.compare(newestImage(nodes)!, {
      mayLose: (name) => (name === COMBINED ? combined!.features.mayHaveLeftBucket : topics.includes(name) && loses),
      mayBeCompacted: (group, offset) => historyOf(group)?.mayBeGone(offset) === true,
      areReplayed: this.#plan.endsReplayed,
    });
  }

  /** The brokers' own verification must agree with the oracle. */
  async verify(nodes: readonly SimulatedNode[]): Promise<void> {
    if (!this.#plan.endsVerified) return;
    await Promise.all(
      this.oracle.exported(newestImage(nodes)!).map(async (name) => {
        const partitions = await this.#operator.verify(name);
        const wrong = partitions.find(({ duplicates, missing }) => duplicates + missing > 0);
        if (wrong === undefined) return;
        throw new Violation(
          `A broker finds duplicates or gaps in table ${name}, which has none: ${JSON.stringify(wrong)}`,
        );
      }),
    );
  }

  addCoverage(coverage: Coverage): void {
    this.oracle.addCoverage(coverage);
    if (this.#plan.mode === 'json') coverage['lake.replayed'] = this.#operator.replayed;
  }
}

function logStartOf(node: SimulatedNode, group: number): number {
  const machine = node.driver?.get(groupId(group))?.stateMachine;
  return machine instanceof PartitionStateMachine ? machine.log.startOffset : 0;
}
