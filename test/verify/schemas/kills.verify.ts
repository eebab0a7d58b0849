/** Clients register at every broker process, while one broker or all of them are killed again and again. */
import { expect, onTestFinished, test } from 'vitest';
import { registryHttp } from '../../support/registry-http.ts';
import { avroRecord } from '../../support/schema-helpers.ts';
import { ScriptCluster } from '../../support/script-cluster.ts';
import { until } from '../../support/until.ts';

const VICTIMS = ['1', '1 2 3', '2', '3', '1 2 3', '2 3'];
const BETWEEN_KILLS = 150;
const RETRY_MS = 50;

test('no id is given twice, and no acknowledged schema is lost', async () => {
  const cluster = await ScriptCluster.create();
  onTestFinished(() => cluster.close());
  await cluster.command('start', '--no-console');
  const registries = [0, 1, 2].map((at) => registryHttp(`http://127.0.0.1:${cluster.port + 250 + at}`));
  const acknowledged: { id: number; schema: string }[] = [];
  let [serial, isActive] = [0, true];
  const clients = [...registries, ...registries, ...registries].map(async ({ register }) => {
    while (isActive) {
      const schema = JSON.stringify(avroRecord('R', {}, { doc: `${++serial}` }));
      const reply = await register(`subject-${serial % 5}`, schema).catch(() => ({ error: 50003 }));
      if (reply.error === undefined) acknowledged.push(reply);
      else await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
      expect([undefined, 50003]).toContain(reply.error);
    }
  });
  for (const victims of VICTIMS) {
    const wanted = acknowledged.length + BETWEEN_KILLS;
    await until(() => acknowledged.length >= wanted);
    await cluster.command('kill', ...victims.split(' '));
    await cluster.command('start', '--no-console');
  }
  isActive = false;
  await Promise.all(clients);

  expect(new Set(acknowledged.map(({ id }) => id)).size).toBe(acknowledged.length);
  for (const { get } of registries) {
    const stored = new Map((await get('/schemas')).map(({ id, schema }: (typeof acknowledged)[0]) => [id, schema]));
    expect(acknowledged.filter(({ id, schema }) => stored.get(id) !== schema)).toEqual([]);
  }
  console.log(`${acknowledged.length} registrations`);
});
