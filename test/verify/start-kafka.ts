import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { onTestFinished } from 'vitest';
import { freePorts } from './free-ports.ts';
import { RunningProgram } from './running-program.ts';

const CLUSTER_ID = 'AAAAAAAAAAAAAAAAAAAAAQ';

/** Starts one Apache Kafka broker for the current test, and returns its address without waiting for it to listen. */
export async function startKafka(): Promise<string> {
  return (await startKafkaBroker()).address;
}

export async function startKafkaBroker(
  ...more: readonly string[]
): Promise<{ address: string; crash(): Promise<void> }> {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-kafka-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const [broker, controller] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const file = join(directory, 'server.properties');
  const properties = [
    'process.roles=broker,controller',
    'node.id=1',
    `listeners=PLAINTEXT://${broker},CONTROLLER://${controller}`,
    'controller.listener.names=CONTROLLER',
    `controller.quorum.voters=1@${controller}`,
    `log.dirs=${join(directory, 'data')}`,
    'log.cleaner.dedupe.buffer.size=2000000',
    'offsets.topic.replication.factor=1',
    'offsets.topic.num.partitions=1',
    'share.coordinator.state.topic.replication.factor=1',
    'share.coordinator.state.topic.min.isr=1',
    'share.coordinator.state.topic.num.partitions=1',
    'transaction.state.log.replication.factor=1',
    'transaction.state.log.min.isr=1',
    'transaction.state.log.num.partitions=1',
    ...more,
  ];
  writeFileSync(file, properties.join('\n'));
  await promisify(execFile)('kafka-class', ['kafka.tools.StorageTool', 'format', '-t', CLUSTER_ID, '-c', file]);
  const start = (): RunningProgram => new RunningProgram('kafka-class', ['kafka.Kafka', file]);
  let program = start();
  return {
    address: broker!,
    /** Kills it, and starts it again. */
    async crash() {
      await program.kill();
      program = start();
    },
  };
}
