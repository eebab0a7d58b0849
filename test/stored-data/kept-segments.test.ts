/** A data directory with holes and kept WAL segments, from make-kept.ts. Unpacking it does not preserve the holes. */
import { cpSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { salvageDirectory } from '../../src/broker/salvage/salvage-directory.ts';
import { NodeDisk } from '../../src/node/disk/node-disk.ts';
import { barePartitions } from '../../src/offline-commands/bare-partitions.ts';
import { copySegments } from '../../src/offline-commands/copy-segments.ts';
import type { StoppedBroker } from '../../src/offline-commands/stopped-brokers.ts';
import { type Acknowledged, numberedValue, wrongOffsets } from '../support/clients/large-batches.ts';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { runFlotilla } from '../support/run-flotilla.ts';
import { unpackDirectory } from './data-archive.ts';

describe.each([18])('kept segments of level %i', (level) => {
  const stored = (ending: string) => readFileSync(new URL(`kept-${level}.${ending}`, import.meta.url));
  const acknowledged = JSON.parse(`${stored('json')}`) as Acknowledged;

  async function unpack() {
    const cluster = await InspectedCluster.create(1, { 'log.retention.ms': -1 });
    onTestFinished(() => cluster.close());
    const data = cluster.dataDirectory(1);
    unpackDirectory(stored('br'), data);
    const folder = join('topics', readdirSync(join(data, 'topics')).find((name) => name.startsWith('kept-0.'))!);
    const expectRecords = async () => {
      await cluster.untilReady(1);
      const endpoints = [{ host: '127.0.0.1', port: cluster.kafkaPort(1) }];
      expect(await wrongOffsets({ endpoints, topic: 'kept', partition: 0 }, acknowledged)).toEqual([]);
      expect(cluster.lines.filter((line) => /corrupt/i.test(line))).toEqual([]);
    };
    return { cluster, data, folder, expectRecords };
  }

  test('every record is readable, also after the WAL is lost', async () => {
    const { cluster, data, expectRecords } = await unpack();
    await cluster.startBroker(1);
    await expectRecords();
    await cluster.stopBroker(1);
    rmSync(join(data, 'wal'), { recursive: true });
    await salvageDirectory(await NodeDisk.at(data), { isDryRun: false });
    await cluster.startBroker(1);
    await runFlotilla(cluster, 'recover', '--execute');
    await expectRecords();
  });

  test('recover --from-files reads the holes', async () => {
    const { data } = await unpack();
    const [partition] = (await barePartitions([data], { topic: ['kept'] })).partitions;
    const records = [];
    for await (const some of partition!.records()) records.push(...some);
    const numbers = new Map(acknowledged);
    expect(partition!.unusableBytes).toBe(0);
    // The last few were only in the WAL.
    expect(records.length).toBeGreaterThan(acknowledged.length - 10);
    expect(records.filter(({ offset, value }) => !numberedValue(numbers.get(offset)!).equals(value!))).toEqual([]);
  });

  test('a start without the kept files is refused, and changes nothing that they cannot undo', async () => {
    const { cluster, data, expectRecords } = await unpack();
    renameSync(join(data, 'topics/kept'), join(data, '../aside'));
    await expect(cluster.startBroker(1)).rejects.toThrow('bring the whole folder topics/kept');
    await expect(barePartitions([data], {})).rejects.toThrow('topics/kept, which is missing');
    renameSync(join(data, '../aside'), join(data, 'topics/kept'));
    await cluster.startBroker(1);
    await expectRecords();
  });

  test('copy-segments writes whole files, and names the folder that a copy lacks', async () => {
    const { cluster, data, folder, expectRecords } = await unpack();
    const copy = join(data, '..', 'copy');
    cpSync(join(data, folder), join(copy, folder), { recursive: true });
    for (const name of readdirSync(join(data, folder))) if (/\.(log|map)$/.test(name)) rmSync(join(data, folder, name));
    const complete = () => copySegments([{ directories: { data } } as StoppedBroker], join(copy, folder), () => {});
    await expect(complete()).rejects.toThrow('needs the folder topics/kept');
    cpSync(join(data, 'topics/kept'), join(copy, 'topics/kept'), { recursive: true });
    await complete();
    await cluster.startBroker(1);
    await expectRecords();
  });
});
