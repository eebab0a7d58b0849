/** `npx tsx scripts/bench/schemas.ts`: the schema registry with many schemas, under bad input and at a restart. */
import { Agent, request } from 'node:http';
import { text } from 'node:stream/consumers';
import { SeededRandom } from '../../src/std/seeded-random.ts';
import { type BenchCluster, clusterCommand, withCluster } from './bench-cluster.ts';
import { longestTurnMs, TURN_PROBE } from './longest-turn.ts';
import { orderSchema } from './order-schema.ts';

const REGISTRY_PORT_OFFSET = 250;
const LOOKUPS = 20_000;
const WRITERS = 16;

const options = clusterCommand('schemas')
  .option('--schemas <N>', 'schemas to register', Number, 10_000)
  .option('--rounds <N>', 'restarts of each kind', Number, 7)
  .parse()
  .opts<{ schemas: number; rounds: number; port: number; main: string }>();
const random = new SeededRandom(1);
const agent = new Agent({ keepAlive: true });

function call(path: string, body?: object): Promise<number> {
  const target = { agent, host: '127.0.0.1', port: options.port + REGISTRY_PORT_OFFSET, path };
  return new Promise((resolve, reject) => {
    request({ ...target, method: body ? 'POST' : 'GET' }, (response) =>
      text(response).then(() => resolve(response.statusCode!)),
    )
      .on('error', reject)
      .end(body && JSON.stringify(body));
  });
}

async function timeMs(path: string, status: number, body?: object): Promise<number> {
  const startMs = performance.now();
  if ((await call(path, body)) !== status) throw new Error(`${path} does not respond with status ${status}`);
  return performance.now() - startMs;
}

function percentile(values: readonly number[], share: number): number {
  return values.toSorted((one, other) => one - other)[Math.floor(share * (values.length - 1))]!;
}

/** One broker restarts while the others run, so that no election is in the time. */
async function restarts(cluster: BenchCluster, what: string): Promise<void> {
  for (const signal of ['SIGKILL', 'SIGTERM'] as const) {
    const [times, cpu]: [number[], number[]] = [[], []];
    for (let round = 0; round < options.rounds; round++) {
      await cluster.broker(3).end(signal);
      const startMs = performance.now();
      await cluster.start([3]);
      times.push(performance.now() - startMs);
      cpu.push(1000 * cluster.cpuSeconds([3]));
    }
    const figures = `${percentile(times, 0.5).toFixed(0)} ms until ready (first: ${times[0]!.toFixed(0)}), ${percentile(cpu, 0.5).toFixed(0)} ms of CPU`;
    console.log(`start after ${signal} with ${what}: ${figures}`);
  }
}

async function measureRegistry(cluster: BenchCluster): Promise<void> {
  await restarts(cluster, 'no schemas');
  const startMs = performance.now();
  let next = 0;
  const register = async (): Promise<void> => {
    for (let number = next++; number < options.schemas; number = next++) {
      const schema = JSON.stringify(orderSchema(`Order${number}`));
      await timeMs(`/subjects/topic-${number}-value/versions`, 200, { schema });
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, register));
  console.log(`${((1000 * options.schemas) / (performance.now() - startMs)).toFixed(0)} registrations per second`);

  const times: number[] = [];
  while (times.length < LOOKUPS) times.push(await timeMs(`/schemas/ids/${random.between(1, options.schemas)}`, 200));
  console.log(
    `look-up by id: p50 ${percentile(times, 0.5).toFixed(2)} ms, p99 ${percentile(times, 0.99).toFixed(2)} ms`,
  );

  const nested = (open: string, inner: string, close: string): string =>
    open.repeat(30_000) + inner + close.repeat(30_000);
  const bad = [
    { schema: `"${'x'.repeat(3 * 2 ** 20)}"` },
    { schema: nested('{"type":"array","items":', '"int"', '}') },
    { schema: nested('{"not":', '{}', '}'), schemaType: 'JSON' },
    { schema: nested('message M {', '', '}'), schemaType: 'PROTOBUF' },
  ];
  const refusals: number[] = [];
  const turnMs = await longestTurnMs(cluster, 1, async () => {
    for (const body of bad) refusals.push(await timeMs('/subjects/bad/versions', 422, body));
  });
  console.log(
    `bad input: refused within ${Math.max(...refusals).toFixed(0)} ms, longest turn ${turnMs.toFixed(0)} ms of CPU`,
  );
  await restarts(cluster, `${options.schemas} schemas`);
}

const properties = (id: number): Record<string, string> => ({
  'schema.registry.listener': `127.0.0.1:${options.port + REGISTRY_PORT_OFFSET + id - 1}`,
});
await withCluster({ ...options, properties, nodeArguments: ['--require', TURN_PROBE] }, measureRegistry);
agent.destroy();
