/** Four brokers that back up, tier, export and compact what a slow producer writes. */
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { produceApi } from '../../../../src/kafka-protocol/messages/produce.ts';
import { encodeRecordBatch } from '../../../../src/kafka-protocol/records.ts';
import { WAREHOUSE } from '../../cluster/lake-plan.ts';
import { SimulatedBackup } from '../../cluster/simulated-backup.ts';
import { SimulatedLake } from '../../cluster/simulated-lake.ts';
import { SimulatedTime } from '../../simulated-clock.ts';
import { StoryCluster } from '../story-cluster.ts';

const INTERVAL_MS = 5_000;
const SEGMENTS = { 'segment.bytes': '2000' };
export const TOPICS = {
  tiered: { ...SEGMENTS, 'remote.storage.enable': 'true', 'local.retention.bytes': '0' },
  exported: { 'iceberg.enable': 'true', 'iceberg.commit.interval.ms': `${4 * INTERVAL_MS}` },
  compacted: { ...SEGMENTS, 'cleanup.policy': 'compact' },
  trimmed: { ...SEGMENTS, 'retention.bytes': '2000' },
} as const;
export type Topic = keyof typeof TOPICS;

export class BusyStage {
  readonly cluster: StoryCluster;
  readonly backup: SimulatedBackup;
  readonly lake: SimulatedLake;
  readonly acknowledged = new Map<Topic, number>();
  faultsEndMs = 0;

  constructor(seed: number) {
    const time = new SimulatedTime();
    this.backup = new SimulatedBackup(time, {
      seed,
      properties: { 'remote.storage.url': 's3://backups/prod' },
      overrides: {
        'backup.interval.ms': 2 * INTERVAL_MS,
        'remote.log.manager.task.interval.ms': INTERVAL_MS,
        'log.retention.check.interval.ms': INTERVAL_MS,
        'log.cleaner.backoff.ms': INTERVAL_MS,
        'log.cleaner.dedupe.buffer.size': 65_536,
      },
      latencyMs: 10,
      faultEveryMs: undefined,
      excludedTopic: undefined,
    });
    const lakePlan = {
      seed,
      mode: 'raw',
      hasCatalog: true,
      properties: { 'iceberg.catalog.uri': 'http://catalog', 'iceberg.namespace': WAREHOUSE.namespace },
      topicConfigs: TOPICS.exported,
      latencyMs: 10,
      faultEveryMs: 0,
      hasOlderTables: false,
      endsReplayed: false,
      endsVerified: false,
    } as const;
    this.lake = new SimulatedLake(time, lakePlan, () => undefined);
    this.cluster = new StoryCluster(seed, undefined, {}, { time, backup: this.backup, lake: this.lake });
  }

  async start(): Promise<void> {
    const { cluster } = this;
    await cluster.form();
    await cluster.join();
    for (const [topic, configs] of Object.entries(TOPICS)) {
      const entries = Object.entries(configs).map(([name, value]) => ({ name, value }));
      await cluster.createTopic(topic, entries);
      this.#write(topic as Topic).catch(cluster.client.options.broken);
    }
  }

  async #write(topic: Topic): Promise<never> {
    const { cluster } = this;
    const { client, random, time } = cluster;
    for (;;) {
      const record = { timestamp: time.wallMs(), key: Buffer.from(`${random.below(3)}`), value: random.bytes(1_000) };
      const partitionData = [{ index: 0, records: encodeRecordBatch([record]) }];
      const body = { acks: -1, timeoutMs: 1_500, topicData: [{ name: topic, partitionData }] };
      const leader = cluster.leaderOf(topic);
      const connection = leader && (await client.connect(leader.port));
      const answer = await connection?.request(produceApi, 7, body, 3_000).catch(() => undefined);
      connection?.close();
      if (answer?.responses[0]?.partitionResponses[0]?.errorCode === ErrorCode.NONE) {
        this.acknowledged.set(topic, (this.acknowledged.get(topic) ?? 0) + 1);
      }
      await client.sleep(INTERVAL_MS);
    }
  }
}
