/** Transactions of client libraries in other languages, unchanged. Each reads back with its own consumer. */
import { describe, expect, test, vi } from 'vitest';
import { flotillaJson } from '../support/run-flotilla.ts';
import { DrivenClient } from './clients/driven-client.ts';
import { installedLibraries } from './install-programs.ts';
import { KillableCluster, PATIENTLY } from './killable-cluster.ts';
import { repeatDuring } from './repeat-during.ts';

const LIBRARIES = installedLibraries('client', ['librdkafka', 'java-3.9', 'java-4.4', 'franz-go', 'sarama']);
const cluster = new KillableCluster({}, { brokerLinks: true });
const PLACES = ['a 0', 'a 1', 'b 0'];
const FENCED = /: error .*(fence|epoch)/i;

/** A client with a transactional id and two topics of its own. */
async function prepare(library: string, purpose: string, environment = {}) {
  const id = `${library}-${purpose}`;
  await cluster.createTopics(2, `${id}-a`, `${id}-b`);
  const client = new DrivenClient(library, cluster.bootstrap, environment);
  const open = (producer: string, timeoutMs = 120_000) => `open ${producer} ${id} ${timeoutMs}`;
  /** Begins a transaction that has the value in three partitions. */
  const write = (producer: string, value: string) => [
    `begin ${producer}`,
    ...PLACES.map((place) => `send ${producer} ${id}-${place} ${value}`),
  ];
  /** The committed values, which must be the same in all partitions. */
  const read = async (): Promise<string[]> => {
    await client.run(`open last ${id}-last 60000`, ...write('last', 'end'), 'commit last');
    const values = await client.run(`read ${id}-${PLACES[0]}`);
    for (const place of PLACES.slice(1)) expect(await client.run(`read ${id}-${place}`), id).toEqual(values);
    return values;
  };
  return { id, client, open, write, read };
}

describe.each(LIBRARIES)('%s', (library) => {
  test('commits, aborts, and is fenced by its successor', async () => {
    const { id, client, open, write, read } = await prepare(library, 'ends');
    await client.run(open('p'), ...write('p', 'one'));
    expect(await cluster.values(`${id}-a`)).toEqual([]);
    await client.run('commit p', ...write('p', 'aborted'), 'abort p', 'begin p', 'abort p', 'begin p', 'commit p');
    await client.run(...write('p', 'two'), 'commit p', ...write('p', 'zombie'), open('q'), ...write('q', 'three'));
    await expect(client.run('commit p')).rejects.toThrow(FENCED);
    await client.run('commit q');
    expect(await read()).toEqual(['one', 'two', 'three']);
  });

  test('cannot commit what has timed out', async () => {
    const { id, client, open, read } = await prepare(library, 'late');
    await client.run(open('p', 4_000), 'begin p', `send p ${id}-a 0 late`);
    // The reader gets to the end only when the open transaction is aborted.
    expect(await read()).toEqual([]);
    await expect(client.run('commit p')).rejects.toThrow(/: error .*(fence|epoch|abort)/i);
  });

  test('leaves an isolated broker that was its only leader and its coordinator', async () => {
    const { id, client } = await prepare(library, 'isolated');
    const producers = ['p', 'q', 'r', 's', 't', 'u'];
    const open = (name: string) => `open ${name} ${id}-${name} 120000`;
    const transact = (name: string) => client.run(`begin ${name}`, `send ${name} ${id}-a 0 ${name}`, `commit ${name}`);
    for (const name of producers) await client.run(open(name)).then(() => transact(name));
    await cluster.isolateLeader(`${id}-a`, async () => {
      for (const name of producers) {
        const startOver = async (error: Error): Promise<never> => {
          await client.run(open(name));
          throw error;
        };
        await vi.waitFor(() => transact(name).catch(startOver), { timeout: 45_000 });
      }
    });
    expect((await cluster.values(`${id}-a`)).slice(producers.length)).toEqual(expect.arrayContaining(producers));
  });

  const protocols = library === 'sarama' ? ['classic'] : ['classic', 'consumer'];
  test.each(protocols)('moves the offset of its %s group only with a commit', async (protocol) => {
    const { id, client } = await prepare(library, `offsets-${protocol}`, { GROUP_PROTOCOL: protocol });
    await cluster.createTopics(1, id);
    await cluster.write(
      id,
      0,
      ['one', 'two', 'end'].map((value) => ['', value]),
    );
    await client.run(...['commit', 'abort', 'commit', 'commit'].map((end) => `copy ${id} ${id} ${id}-a ${end}`));
    expect(await cluster.values(`${id}-a`)).toEqual(['one', 'two', 'end']);
    const shell = { bootstrap: cluster.bootstrap.split(',') };
    expect(await flotillaJson(shell, 'groups', 'describe', id)).toMatchObject({ type: protocol });
  });
});

test('open transactions survive a crash of all brokers', async () => {
  const all = await Promise.all(LIBRARIES.map((library) => prepare(library, 'open')));
  for (const { id, client, open, write } of all) {
    await client.run(open('p'), `open q ${id}-q 120000`, ...write('q', 'aborted'), ...write('p', 'committed'));
  }
  await cluster.crash([1, 2, 3]);
  for (const { id, client, read } of all) {
    await client.run('commit p', 'abort q');
    expect(await read(), id).toEqual(['committed']);
  }
});

test('transactions stay atomic while each broker is killed, and then all', async ({ annotate }) => {
  const all = await Promise.all(LIBRARIES.map((library) => prepare(library, 'killed')));
  const runs = all.map((run) => ({ ...run, committed: [] as string[], unknown: new Set<string>(), errors: 0 }));
  const untilAllCommit = async (): Promise<void> => {
    for (const { id, committed } of runs) {
      await expect.poll(() => committed.length, { ...PATIENTLY, message: id }).toBeGreaterThan(committed.length + 1);
    }
  };
  const faults = untilAllCommit().then(async () => {
    for (const id of [1, 2, 3]) await cluster.crash([id], untilAllCommit);
    await cluster.crash([1, 2, 3]);
    await untilAllCommit();
  });
  await Promise.all(
    runs.map(async (run) => {
      const { id, client, open, write, read, committed, unknown } = run;
      let [count, isOpen] = [0, false];
      const transact = async (): Promise<void> => {
        const value = `${++count}`;
        if (!isOpen) await client.run(open('p'));
        isOpen = true;
        await client.run(...write('p', value));
        if (count % 4 === 0) return void (await client.run('abort p'));
        unknown.add(value);
        await client.run('commit p');
        unknown.delete(value);
        committed.push(value);
      };
      // As an application does, it starts over with a new producer after an error.
      const startOver = (error: Error): void => {
        if (isOpen) console.log(error.message);
        run.errors++;
        isOpen = false;
      };
      await repeatDuring(
        () => transact().catch(startOver),
        () => faults,
      );
      await client.run(open('p'));
      expect(
        (await read()).filter((value) => !unknown.delete(value)),
        id,
      ).toEqual(committed);
      await annotate(`${client.library}: ${committed.length} commits, ${run.errors} errors`);
    }),
  );
});
