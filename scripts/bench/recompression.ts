/**
 * `npx tsx scripts/bench/recompression.ts`: the throughput of one partition for each conversion, and the longest turn
 * of its leader's event loop. The records are JSON, and megabytes count their uncompressed size.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { Codec } from '../../src/kafka-protocol/compression.ts';
import { createTopic, deleteTopic } from '../../test/support/clients/raw-client.ts';
import { type BenchCluster, clusterCommand, withCluster } from './bench-cluster.ts';
import { jsonBatch, RECORD_BYTES } from './json-batch.ts';
import { longestTurnMs, TURN_PROBE } from './longest-turn.ts';
import { takeSnapshot } from './machine.ts';
import { produceThroughput, type ThroughputResult } from './produce-throughput.ts';

const CASES = 'none:producer,none:snappy,none:lz4,none:zstd,none:gzip,lz4:producer,lz4:zstd,zstd:uncompressed';

const options = clusterCommand('recompression')
  .option('--cases <LIST>', "pairs of the producer's codec and the topic's compression.type", CASES)
  .option('--batch-bytes <N>', 'uncompressed size of a batch', Number, 65_536)
  .option('--seconds <S>', 'for the throughput of each case, and again for its longest turn', Number, 8)
  .parse()
  .opts<{ cases: string; batchBytes: number; seconds: number; port: number; main: string }>();

async function measure(cluster: BenchCluster): Promise<void> {
  const bootstrap = cluster.endpoints[0]!;
  for (const [from = '', to = ''] of options.cases.split(',').map((pair) => pair.split(':'))) {
    if (!Object.hasOwn(Codec, from)) throw new Error(`Codec ${from} is not one of ${Object.keys(Codec).join(', ')}`);
    const topic = `${from}-to-${to}`;
    const configs = { 'compression.type': to, 'retention.bytes': `${2 ** 28}`, 'segment.bytes': `${2 ** 27}` };
    const target = await createTopic(bootstrap, { name: topic, partitions: 1, replicationFactor: 3, configs });
    const leader = cluster.ids[cluster.endpoints.findIndex(({ port }) => port === target.leaders.get(0)!.port)]!;
    const produce = (): Promise<ThroughputResult> =>
      produceThroughput(target, {
        topic,
        batch: jsonBatch(Codec[from as keyof typeof Codec], options.batchBytes),
        recordBytes: RECORD_BYTES,
        batchBytes: options.batchBytes,
        inFlight: 32,
        partitionsPerRequest: 1,
        warmupMs: 1000,
        durationMs: 1000 * options.seconds,
        takeSnapshot: () => takeSnapshot([], []),
      });
    const { megabytesPerSecond, requestP99Ms, errors } = await produce();
    // The probe costs CPU, so it gets a run of its own.
    const turnMs = await longestTurnMs(cluster, leader, produce);
    const rejected = errors.size === 0 ? '' : `; rejected batches by error code: ${JSON.stringify([...errors])}`;
    console.log(
      `${from} → ${to}: ${megabytesPerSecond.toFixed(1)} MB/s, p99 ${requestP99Ms.toFixed(0)} ms, longest turn ${turnMs.toFixed(0)} ms of CPU, highest RSS ${cluster.peakRssMb(leader).toFixed(0)} MB${rejected}`,
    );
    await deleteTopic(bootstrap, topic);
    await sleep(1000);
  }
}

await withCluster({ ...options, nodeArguments: ['--require', TURN_PROBE] }, measure);
