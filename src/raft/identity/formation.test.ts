import { describe, expect, it } from 'vitest';
import { type SimulatedMachineTime, SimulatedTime } from '../../../test/simulation/simulated-clock.ts';
import { SimulatedDisk } from '../../../test/simulation/simulated-disk.ts';
import { brokerId } from '../../std/brands.ts';
import type { Log } from '../../std/log.ts';
import { SeededRandom } from '../../std/seeded-random.ts';
import { deriveClusterId, type VoterAddress, voterListProblem } from './cluster-identity.ts';
import { ClusterFormation, type Formation, type FormationNetwork, type Presence } from './formation.ts';
import { Store } from './store.ts';
import { type ClaimVerdict, type StoreClaim, StoreRefusedError } from './store-claim.ts';

const address = (id: number, port = 9191 + id): VoterAddress => ({ brokerId: brokerId(id), host: '127.0.0.1', port });
const VOTERS = [address(1), address(2), address(3)];

/** The longest message delay. A wiped broker takes longer than this to come back. */
const NETWORK_MS_MAX = 20;

class Broker {
  readonly id: number;
  readonly voters: readonly VoterAddress[];
  platter: SimulatedDisk;
  machine: SimulatedMachineTime | undefined;
  store: Store | undefined;
  formation: ClusterFormation | undefined;
  result: Formation | undefined;
  error: unknown;
  place: VoterAddress;
  brokerHost: string | undefined;
  readonly lines: string[] = [];

  constructor(id: number, voters: readonly VoterAddress[], platter: SimulatedDisk) {
    this.id = id;
    this.voters = voters;
    this.platter = platter;
    this.place = address(id);
  }
}

/** Brokers with virtual disks on a network that delays and loses. */
class World {
  readonly time = new SimulatedTime();
  readonly random: SeededRandom;
  readonly brokers = new Map<number, Broker>();
  lossChance = 0;
  /** The members' verdict for every caller. */
  judge: (asker: Presence) => StoreClaim | undefined = () => undefined;

  constructor(seed = 1) {
    this.random = new SeededRandom(seed);
  }

  add(id: number, voters: readonly VoterAddress[] = VOTERS): Broker {
    const broker = new Broker(id, voters, new SimulatedDisk(this.time, { seed: this.random.uint32() }));
    this.brokers.set(id, broker);
    return broker;
  }

  /** Another machine with the same properties, except for its address, which no other broker knows. */
  copyOf(id: number, place: VoterAddress): Broker {
    const copy = new Broker(id, VOTERS, new SimulatedDisk(this.time, { seed: this.random.uint32() }));
    copy.place = place;
    return copy;
  }

  start(broker: Broker): void {
    const machine = this.time.machine();
    broker.machine = machine;
    broker.result = undefined;
    const line = (_: object, message: string): void => void broker.lines.push(message);
    const log: Log = { debug: line, info: line, warn: line, error: line };
    const disk = broker.platter.mount(machine);
    void Store.open(disk, this.random.fork(), brokerId(broker.id)).then((store) => {
      broker.store = store;
      broker.formation = new ClusterFormation({
        store,
        voters: broker.voters,
        network: this.#network(machine),
        judge: (asker) => this.judge(asker),
        address: broker.place,
        brokerHost: broker.brokerHost,
        timers: machine,
        log,
      });
      broker.formation.run().then(
        (formation) => {
          broker.result = formation;
        },
        (error: unknown) => {
          broker.error = error;
        },
      );
    });
  }

  stop(broker: Broker, wipe = false): void {
    broker.machine?.kill();
    broker.platter.crash(this.random);
    broker.machine = undefined;
    broker.formation = undefined;
    broker.store = undefined;
    broker.result = undefined;
    if (wipe) broker.platter = new SimulatedDisk(this.time, { seed: this.random.uint32() });
  }

  #network(own: SimulatedMachineTime): FormationNetwork {
    const travel = (then: () => void): void => {
      this.time.after(0.1 + this.random.next() * (NETWORK_MS_MAX - 0.1), then);
    };
    return {
      ask: (voter, presence) =>
        new Promise<Presence>((resolve, reject) => {
          const fail = (): void => travel(() => own.deliver(() => reject(new Error('No answer'))));
          if (this.random.chance(this.lossChance)) return fail();
          travel(() => {
            const target = this.brokers.get(voter.brokerId);
            const formation = target?.formation;
            if (formation === undefined) return fail();
            const answer = formation.answer(presence);
            if (this.random.chance(this.lossChance)) return fail();
            travel(() => own.deliver(() => resolve(answer)));
          });
        }),
    };
  }
}

const all = (world: World): Broker[] => [...world.brokers.values()];
const settled = (world: World) => all(world).every((broker) => broker.result !== undefined);

describe('voterListProblem()', () => {
  it('warns that a changed voter list has no effect, but not about changed addresses', () => {
    expect(voterListProblem(VOTERS, [address(3, 1), address(2), address(1)])).toBeUndefined();
    expect(voterListProblem(VOTERS, [address(1)])).toBe(
      'controller.quorum.voters lists 1, 2, 3, but this cluster was formed by 1, and the list does not change that: until it has three brokers only broker 1 has a vote, and if its disk is lost, the metadata of the whole cluster is lost',
    );
    expect(voterListProblem([address(1)], VOTERS)).toMatch(
      /formed by 1, 2, 3, .*: votes move only when brokers are drained or lost$/,
    );
  });
});

describe('ClusterFormation', () => {
  it('forms one cluster from three empty data directories, and derives its id from them', async () => {
    const world = new World();
    for (const voter of VOTERS) world.start(world.add(voter.brokerId));
    await world.time.runUntilTrue(() => settled(world), 1_000);
    const [first, ...others] = all(world).map((broker) => broker.result as Formation);
    expect(first?.kind).toBe('formed');
    expect(first?.clusterId).toMatch(/^[\w-]{22}$/);
    expect(first?.clusterId).toBe(deriveClusterId(all(world).map((broker) => broker.store as Store)));
    for (const other of others) expect(other).toEqual(first);
  });

  it('forms a single-broker cluster when no peer reports an existing one', async () => {
    const world = new World();
    world.start(world.add(7, [address(7)]));
    await world.time.runUntilTrue(() => settled(world), 600);
    expect(world.brokers.get(7)?.result?.initialVoters).toHaveLength(1);
  });

  it('forms no second cluster of one when the disk of the only voter was lost', async () => {
    const world = new World();
    const voter = world.add(1, [address(1)]);
    const member = world.add(2, [address(1)]);
    for (const broker of all(world)) world.start(broker);
    await world.time.runUntilTrue(() => settled(world), 2_000);
    const { clusterId } = member.result as Formation;
    world.stop(voter, true);
    world.start(voter);
    for (let i = 0; i < 8 && voter.result === undefined; i++) {
      member.formation?.introduce(address(1)).catch(() => undefined);
      await world.time.runFor(250);
    }
    expect(voter.result).toMatchObject({ kind: 'replaced', clusterId });
  });

  it.each([1, 2, 3, 4, 5])(
    'forms no second cluster when all voters were lost and a member reaches one (seed %i)',
    async (seed) => {
      const world = new World(seed);
      const voters = VOTERS.map((voter) => world.add(voter.brokerId));
      const member = world.add(4);
      for (const broker of all(world)) world.start(broker);
      await world.time.runUntilTrue(() => settled(world), 2_000);
      const { clusterId } = member.result as Formation;
      world.judge = () => ({ verdict: 'examining', ownerStoreId: 'ab'.repeat(16), address: address(1) });
      for (const voter of voters) world.stop(voter, true);
      for (const voter of voters) world.start(voter);
      await world.time.runFor(world.random.between(10, 400));
      await world.time.settle(member.formation!.introduce(address(1)));
      await world.time.runFor(5_000);
      expect(voters.map(({ store }) => store?.cluster)).toEqual([undefined, undefined, undefined]);
      world.stop(member);
      await world.time.runFor(5_000);
      expect(voters[0]?.formation?.obstacle).toMatch(/^Broker 4 at 127.0.0.1:9195 belongs to a cluster/);
      world.judge = () => undefined;
      world.start(member);
      await world.time.runFor(250);
      await world.time.settle(member.formation!.introduce(address(1)));
      await world.time.runUntilTrue(() => settled(world), 2_000);
      for (const { result } of voters) expect(result).toMatchObject({ kind: 'replaced', clusterId });
    },
  );

  it('refuses a copy of a voter while the cluster forms, and forms with the right one', async () => {
    const world = new World();
    for (const id of [1, 3]) world.start(world.add(id));
    const copy = world.copyOf(3, address(3, 7777));
    world.start(copy);
    await world.time.runFor(1_000);
    expect(copy.error).toMatchObject({
      name: 'StoreRefusedError',
      message: expect.stringMatching(/^node.id=3 is taken/),
    });
    world.start(world.add(2));
    await world.time.runUntilTrue(() => settled(world), 2_000);
    expect(all(world).map((broker) => broker.result?.kind)).toEqual(['formed', 'formed', 'formed']);
  });

  describe('under the broker id of another store', () => {
    const owner = { ownerStoreId: 'ab'.repeat(16), address: { host: 'h', port: 9192 } };

    /** A cluster of three, and a fourth broker that is told these verdicts one after the other. */
    const join = async (verdicts: (ClaimVerdict | undefined)[]) => {
      const world = new World();
      for (const voter of VOTERS) world.start(world.add(voter.brokerId));
      await world.time.runUntilTrue(() => settled(world), 1_000);
      world.judge = () => {
        const verdict = verdicts.length > 1 ? verdicts.shift() : verdicts[0];
        return verdict === undefined ? undefined : { verdict, ...owner };
      };
      const joiner = world.add(4);
      world.start(joiner);
      await world.time.runFor(3_000);
      return joiner;
    };

    it('waits until the cluster knows that it may join', async () => {
      const joiner = await join(['examining', 'examining', 'examining', 'examining', undefined]);
      expect(joiner.result?.kind).toBe('joined');
    });

    it.each(['taken', 'retired'] as const)(
      'ends at once when the id is %s, and stays out of the cluster',
      async (verdict) => {
        const joiner = await join(['examining', verdict]);
        expect(joiner.error).toBeInstanceOf(StoreRefusedError);
        expect(joiner.store?.cluster).toBeUndefined();
      },
    );

    it('keeps retrying while the owner may return, and logs the remedy once', async () => {
      const joiner = await join(['absent']);
      expect(joiner.error).toBeUndefined();
      expect(joiner.store?.cluster).toBeUndefined();
      expect(joiner.lines).toHaveLength(1);
      expect(joiner.lines[0]).toMatch(/start this broker with replaced.directory.id=q6urq6urq6urq6urq6urqw$/);
      expect(joiner.formation?.obstacle).toBe(joiner.lines[0]);
    });
  });

  it('waits for every voter', async () => {
    const world = new World();
    for (const id of [1, 2]) world.start(world.add(id));
    await world.time.runFor(5_000);
    expect(all(world).some((broker) => broker.result !== undefined)).toBe(false);
    world.start(world.add(3));
    await world.time.runUntilTrue(() => settled(world), 500);
  });

  it('does not form while the lists of voters differ, and says so once', async () => {
    const world = new World();
    for (const id of [1, 2]) world.start(world.add(id));
    world.start(world.add(3, [address(1), address(2), address(3, 7777)]));
    await world.time.runFor(2_000);
    expect(all(world).some((broker) => broker.result !== undefined)).toBe(false);
    expect(world.brokers.get(1)?.lines).toEqual([
      'Broker 3 has a different list of voters (controller.quorum.voters) than this broker; no cluster forms until they are the same',
    ]);
  });

  it('lets a non-voter join, and needs no peers once the directory belongs to a cluster', async () => {
    const world = new World();
    const joiner = world.add(4);
    world.start(joiner);
    await world.time.runFor(500);
    expect(joiner.result).toBeUndefined();
    for (const voter of VOTERS) world.start(world.add(voter.brokerId));
    await world.time.runUntilTrue(() => settled(world), 1_000);
    expect(joiner.result).toEqual({ ...(world.brokers.get(1)?.result as Formation), kind: 'joined' });
    for (const broker of all(world)) world.stop(broker);
    world.start(joiner);
    await world.time.runUntilTrue(() => joiner.result !== undefined, 100);
    expect(joiner.result?.kind).toBe('joined');
  });

  it('lets a voter with a wiped disk come back only as replaced', async () => {
    const world = new World();
    for (const voter of VOTERS) world.start(world.add(voter.brokerId));
    await world.time.runUntilTrue(() => settled(world), 1_000);
    const before = world.brokers.get(1)?.result as Formation;
    const victim = world.brokers.get(2) as Broker;
    world.stop(victim, true);
    world.start(victim);
    await world.time.runUntilTrue(() => settled(world), 1_000);
    expect(victim.result).toEqual({ ...before, kind: 'replaced' });
    world.stop(victim);
    world.start(victim);
    await world.time.runUntilTrue(() => settled(world), 1_000);
    expect(victim.result?.kind).toBe('replaced');
  });

  it('never forms a second cluster from wiped voters while the third keeps its store', async () => {
    const world = new World();
    for (const voter of VOTERS) world.start(world.add(voter.brokerId));
    await world.time.runUntilTrue(() => settled(world), 1_000);
    for (const id of [1, 2, 3]) world.stop(world.brokers.get(id) as Broker, id !== 3);
    for (const id of [1, 2]) world.start(world.brokers.get(id) as Broker);
    await world.time.runFor(3_000);
    expect(all(world).some((broker) => broker.result !== undefined)).toBe(false);
    world.start(world.brokers.get(3) as Broker);
    await world.time.runUntilTrue(() => settled(world), 1_000);
    expect(all(world).map((broker) => broker.result?.kind)).toEqual(['replaced', 'replaced', 'formed']);
  });

  it('ignores a claim to a cluster id that is not that of its voters', async () => {
    const world = new World();
    const broker = world.add(1);
    world.start(broker);
    await world.time.runFor(100);
    broker.formation?.heard({
      brokerId: brokerId(2),
      storeId: '2'.repeat(32),
      votersDigest: new Uint8Array(0),
      candidateClusterId: '',
      cluster: { clusterId: 'forged', initialVoters: [{ ...address(2), storeId: '2'.repeat(32) }] },
    });
    await world.time.runFor(100);
    expect(broker.store?.cluster).toBeUndefined();
    expect(broker.lines).toEqual(['Broker 2 claims cluster id forged, which does not match its initial voters']);
  });

  it('forms exactly one cluster despite crashes, packet loss and wiped disks', async () => {
    for (let seed = 0; seed < 120; seed++) {
      const world = new World(seed);
      world.lossChance = world.random.pick([0, 0.2, 0.5]);
      const ids = world.random.chance(0.3) ? [1, 2, 3, 4, 5] : [1, 2, 3];
      const voters = ids.map((id) => address(id));
      for (const id of ids) world.add(id, voters);
      const clusters = new Set<string>();
      const note = (): void => {
        for (const broker of all(world)) if (broker.result) clusters.add(broker.result.clusterId);
      };
      for (const broker of all(world)) {
        await world.time.runFor(world.random.below(60));
        world.start(broker);
      }
      for (let fault = world.random.below(5); fault > 0; fault--) {
        await world.time.runFor(world.random.next() * 80);
        note();
        const broker = world.random.pick(all(world));
        // Wiping a second one could leave no store that knows the cluster.
        const wipe = world.random.chance(0.4) && all(world).every((each) => each.result === undefined);
        world.stop(broker, wipe);
        await world.time.runFor(2 * NETWORK_MS_MAX + 1);
        world.start(broker);
      }
      await world.time.runUntilTrue(() => settled(world), 30_000);
      note();
      expect(clusters.size, `seed ${seed}`).toBe(1);
      const formed = all(world).filter((broker) => broker.result?.kind === 'formed');
      for (const broker of formed) {
        const own = broker.result?.initialVoters.find((voter) => voter.brokerId === broker.id);
        expect(own?.storeId, `seed ${seed}`).toBe(broker.store?.storeId);
      }
      for (const broker of all(world)) broker.formation?.stop();
    }
  });
});

it('forms no cluster while two voters are on one host', async () => {
  const world = new World();
  const brokers = [1, 2, 3].map((id) => Object.assign(world.add(id), { brokerHost: id === 2 ? 'b' : 'a' }));
  for (const broker of brokers) world.start(broker);
  await expect(
    world.time.runUntilTrue(() => brokers.some(({ result }) => result !== undefined), 5_000),
  ).rejects.toThrow();
  for (const { formation } of brokers)
    expect(formation?.obstacle).toContain('Voters 1, 3 have the same broker.host, a');
  world.stop(brokers[2]!);
  world.start(Object.assign(brokers[2]!, { brokerHost: 'c' }));
  await world.time.runUntilTrue(() => brokers.every(({ result }) => result?.kind === 'formed'), 5_000);
});
