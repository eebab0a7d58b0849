import { beforeEach, describe, expect, test } from 'vitest';
import type { Finding } from '../../admin-api/finding.ts';
import type { BrokerView } from './broker-views.ts';
import { obstacleTo, type RollingUpgrade, upgradeBrokers } from './rolling-upgrade.ts';

const problem = (code: string, severity: Finding['severity'] = 'warning'): Finding => ({
  code,
  severity,
  problem: `There is ${code}`,
  cause: '',
  consequence: '',
  remedy: 'Fix it',
});

let brokers: Map<number, BrokerView>;
let said: string[];
let nowMs: number;
let installed: string;
/** Called whenever the upgrade waits. */
let onPause: () => void;

const change = (id: number, changes: Partial<BrokerView>): void => {
  brokers.set(id, { ...brokers.get(id)!, ...changes });
};

beforeEach(() => {
  said = [];
  nowMs = 0;
  installed = '2';
  onPause = () => {};
  brokers = new Map(
    [1, 2, 3].map((id) => [
      id,
      { id, host: `host-${id}`, isController: id === 1, version: '1', session: 1, unready: undefined, problems: [] },
    ]),
  );
});

function upgrade(changes: Partial<RollingUpgrade> = {}): Promise<readonly number[]> {
  return upgradeBrokers({
    version: '2',
    look: async () => [...brokers.values()],
    restart: async ({ id, session }) => change(id, { version: installed, session: (session ?? 0) + 1 }),
    say: (text) => said.push(text),
    nowMs: () => nowMs,
    pause: async () => {
      nowMs += 1000;
      onPause();
    },
    waitMs: 60_000,
    ...changes,
  });
}

describe('upgradeBrokers with two brokers on each host', () => {
  beforeEach(() => {
    for (const id of [1, 2, 3]) {
      change(id, { brokerHost: `h${id}`, isController: false });
      brokers.set(id + 1000, { ...brokers.get(id)!, id: id + 1000, isController: id === 1 });
    }
  });

  test("restarts a supervisor once, waits for all its brokers, and takes the controller's host last", async () => {
    const asked: number[] = [];
    onPause = () => {
      for (const id of brokers.keys()) change(id, { unready: undefined });
    };
    const restart = async ({ id }: BrokerView): Promise<void> => {
      expect([...brokers.values()].filter(({ unready }) => unready !== undefined)).toEqual([]);
      asked.push(id);
      change(id, { session: 2 });
      change(id + 1000, { session: 2, unready: 'it is starting' });
    };
    expect(await upgrade({ version: undefined, restart })).toEqual([2, 1002, 3, 1003, 1, 1001]);
    expect(asked).toEqual([2, 3, 1]);
  });

  test('restarts each broker if they are separate services', async () => {
    expect(await upgrade()).toEqual([2, 3, 1002, 1003, 1, 1001]);
  });

  test('judges the whole host', () => {
    const obstacle = (id: number) => obstacleTo([...brokers.values()], id);
    change(1002, { unready: 'it is offline' });
    change(3, { problems: [problem('broker-away')] });
    expect([obstacle(1), obstacle(2)]).toEqual(['Broker 1002 is not ready: it is offline', undefined]);
    change(3, { problems: [problem('disk-full')] });
    expect(obstacle(1002)).toContain('restarting host h2 would make it worse');
    change(3, { problems: [] });
    change(2, { problems: [problem('replicas-share-host')] });
    expect(obstacle(2)).toContain('replicas-share-host');
  });
});

describe('upgradeBrokers', () => {
  test('restarts all brokers that run another version, the controller last', async () => {
    expect(await upgrade()).toEqual([2, 3, 1]);
    expect(said.at(-1)).toBe('Broker 1 is ready with version 2');
    expect(await upgrade()).toEqual([]);
    expect(await upgrade({ version: undefined })).toEqual([2, 3, 1]);
  });

  test('resumes after an interruption, starting with the offline broker', async () => {
    change(2, { version: '2' });
    change(3, { version: undefined, session: undefined, unready: 'it is offline' });
    const restart = async ({ id }: BrokerView) => change(id, { version: '2', session: 9, unready: undefined });
    expect(await upgrade({ restart })).toEqual([3, 1]);
  });

  test('restarts no broker while another is not ready', async () => {
    change(3, { version: '2', unready: 'it is starting' });
    onPause = () => {
      expect(said).toEqual([]);
      if (nowMs === 5000) change(3, { unready: undefined });
    };
    expect(await upgrade()).toEqual([2, 1]);
  });

  test('stops at a problem that another restart would make worse', async () => {
    const restart = async ({ id }: BrokerView) => {
      change(id, { version: '2', session: 2 });
      change(1, { problems: [problem('disk-full', 'critical')] });
    };
    await expect(upgrade({ restart })).rejects.toThrow(
      /^There is disk-full, and restarting broker 3 would make it worse\. Fix it\n/,
    );
    expect(brokers.get(3)!.version).toBe('1');
  });

  test('stops after the first broker that still runs the old version, or that was not restarted at all', async () => {
    installed = '1';
    await expect(upgrade()).rejects.toThrow(/^Broker 2 runs 1 instead of 2 after its restart: install/);
    await expect(upgrade({ restart: async () => {} })).rejects.toThrow(/^Broker 2 was not restarted/);
    expect(brokers.get(3)!.session).toBe(1);
  });
});

describe('upgradeBrokers with commits', () => {
  const install =
    (commit: string | undefined) =>
    async ({ id, session }: BrokerView) =>
      change(id, { version: '2', commit, session: session! + 1 });

  test('rolls out a new version, and then another commit of it, each once', async () => {
    for (const commit of ['a', 'b']) {
      expect(await upgrade({ commit, restart: install(commit) })).toEqual([2, 3, 1]);
      expect(await upgrade({ commit })).toEqual([]);
    }
    expect(await upgrade({ commit: undefined })).toEqual([]);
  });

  test('stops at a broker that returns with another commit, unless any version is accepted', async () => {
    const options = { commit: 'b', restart: install('a') };
    await expect(upgrade(options)).rejects.toThrow(/^Broker 2 runs commit a instead of b after/);
    expect(brokers.get(3)!.session).toBe(1);
    expect(await upgrade({ ...options, version: undefined })).toEqual([2, 3, 1]);
  });

  test('never skips a broker that was built without a commit, and accepts it after its restart', async () => {
    change(2, { version: '2' });
    expect(await upgrade({ commit: 'a', restart: install(undefined) })).toEqual([2, 3, 1]);
    expect(said).toContain('Broker 2 was built without a commit, so only its version is checked');
  });
});

test('obstacleTo() ignores harmless findings and those of the broker to be restarted', () => {
  const obstacle = () => obstacleTo([...brokers.values()], 2);
  change(2, { problems: [problem('disk-full')] });
  change(3, { problems: [problem('open-listener', 'notice'), problem('broker-away', 'notice')] });
  expect(obstacle()).toBeUndefined();
  change(3, { problems: [problem('next-failure-stops-writes')] });
  expect(obstacle()).toMatch(/^There is next-failure/);
  change(2, { unready: 'it is offline' });
  expect(obstacle()).toBeUndefined();
});
