import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import kafkajs from 'kafkajs';
import { expect, test } from 'vitest';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { until } from '../support/until.ts';

test('the exporting broker has metrics for a table from the first record', async () => {
  const warehouse = mkdtempSync(join(tmpdir(), 'flotilla-lake-'));
  const cluster = await InspectedCluster.start(1, {
    'iceberg.warehouse': warehouse,
    'iceberg.retention.hold.bytes': 5_000,
  });
  const kafka = new kafkajs.Kafka({ brokers: cluster.bootstrap, logLevel: kafkajs.logLevel.NOTHING });
  const [admin, producer] = [kafka.admin(), kafka.producer()];
  try {
    await Promise.all([admin.connect(), producer.connect()]);
    const configEntries = [
      { name: 'iceberg.enable', value: 'true' },
      { name: 'iceberg.commit.interval.ms', value: '200' },
    ];
    await admin.createTopics({ topics: [{ topic: 'measured', configEntries }, { topic: 'plain' }] });
    await producer.send({ topic: 'measured', messages: [{ value: 'a' }, { value: 'b' }, { value: 'c' }] });
    const value = async (name: string, labels = '') => {
      const { text } = await cluster.http(1, '/metrics');
      const line = text.split('\n').find((each) => each.startsWith(`${name}{table="kafka.measured"${labels}} `));
      return line === undefined ? undefined : Number(line.split(' ').at(-1));
    };
    await until(async () => (await value('offload_rows_total')) === 3);
    expect(await value('offload_enabled')).toBe(1);
    expect(await value('offload_lag_records')).toBe(0);
    expect(await value('offload_bytes_total')).toBeGreaterThan(100);
    expect(await value('offload_cycles_total', ',status="success"')).toBeGreaterThan(0);
    expect(await value('offload_duration_seconds_count')).toBeGreaterThan(0);
    expect(await value('watermark_timestamp_seconds')).toBeGreaterThan(Date.now() / 1000 - 60);
    expect(await value('offload_retained_bytes')).toBe(0);
    const { text } = await cluster.http(1, '/metrics');
    expect(text).toMatch(/^offload_retained_limit_bytes 5000$/m);
    expect(text).not.toContain('kafka.plain');
  } finally {
    await Promise.all([admin.disconnect(), producer.disconnect()]);
    await cluster.close();
    rmSync(warehouse, { recursive: true });
  }
});
