/** Brokers with `wal.dir`, whose two volumes are lost, swapped, old, full or stalled one at a time. */
import { IdentityError } from '../../../src/raft/identity/identity-error.ts';
import { WAL_OWNER_FILE } from '../../../src/raft/identity/wal-directory.ts';
import { WalRoomError } from '../../../src/server/move-wal.ts';
import { isWalPath } from '../cluster/disk-damage.ts';
import type { SimulatedNode, Volumes } from '../cluster/simulated-node.ts';
import { EventHash } from '../event-hash.ts';
import { Violation } from '../raft-oracle.ts';
import type { SimulatedDisk } from '../simulated-disk.ts';
import { StoryCluster } from './story-cluster.ts';

const TOPIC = 'orders';
const STEP_MS = 30_000;
/** Longer than a broker takes to record the position of its WAL. */
const RECORDED_MS = 12_000;
const KIB = 1024;
const SEGMENT_BYTES = 128 * KIB;
const ROOMY_BYTES = 2 ** 40;

class Stage {
  readonly cluster: StoryCluster;
  readonly victim: SimulatedNode;
  readonly others: readonly [SimulatedNode, SimulatedNode];
  #records = 0;

  constructor(seed: number, properties: Readonly<Record<string, string>> = { 'wal.dir': 'wal' }) {
    this.cluster = new StoryCluster(seed, undefined, properties);
    const [victim, ...others] = this.cluster.random.shuffle([...this.cluster.nodes]);
    this.victim = victim!;
    this.others = others as [SimulatedNode, SimulatedNode];
  }

  async begin(): Promise<void> {
    await this.cluster.form();
    await this.cluster.createTopic(TOPIC);
    await this.append(1);
  }

  async append(records: number, bytes = 100, limitMs = STEP_MS): Promise<void> {
    for (let left = records; left > 0; left--, this.#records++) {
      await this.cluster.append(TOPIC, this.cluster.random.bytes(bytes), limitMs, 'A record is not acknowledged');
    }
  }

  /** Starts the victim, which must stop with this kind of error. */
  async expectRefusal(kind: typeof IdentityError, mistake: string): Promise<void> {
    const { cluster, victim } = this;
    cluster.onFailed = (node, error) => {
      if (node !== victim || !(error instanceof kind)) return false;
      node.crash(cluster.random, false);
      return true;
    };
    victim.start();
    await cluster.until(() => victim.state !== 'starting', STEP_MS, `A start with ${mistake} does not end`);
    if (victim.state !== 'down') throw new Violation(`A broker starts with ${mistake}`);
    cluster.onFailed = () => false;
  }

  /** All brokers run, and each has every acknowledged record. */
  async expectRecords(): Promise<void> {
    const { cluster } = this;
    for (const node of cluster.nodes) if (node.state === 'down') node.start();
    await this.append(1);
    const isWhole = (): boolean =>
      cluster.machinesOf(TOPIC).filter(({ log }) => log.endOffset >= this.#records).length === cluster.nodes.length;
    await cluster.until(isWhole, 2 * STEP_MS, 'A broker lacks acknowledged records');
  }
}

/**
 * Two brokers acknowledge records while the third is down. One of the two then starts with each kind of wrong volume.
 * It must refuse them and leave both unchanged, so that mounting the right ones, or emptying both, is a fix.
 */
export async function wrongVolumes(seed: number): Promise<void> {
  const stage = new Stage(seed);
  const { cluster, victim, others } = stage;
  const { random, time } = cluster;
  const [holder, absent] = others;
  const { disk: data } = victim;
  const wal = victim.walDisk!;
  await stage.begin();
  const earlierStart = { data: victim.snapshotOf(data), wal: victim.snapshotOf(wal) };
  victim.crash(random, false);
  await stage.expectRecords();
  const thisStart = { data: victim.snapshotOf(data), wal: victim.snapshotOf(wal) };
  absent.crash(random, false);
  await stage.append(10);
  await time.runFor(RECORDED_MS);
  for (const node of [holder, victim]) node.crash(random, random.chance(0.5));
  absent.start();

  const mistakes: Record<string, Volumes> = {
    'an empty WAL volume': { data, wal: victim.newDisk() },
    'an empty data volume': { data: victim.newDisk(), wal },
    'swapped volumes': { data: wal, wal: data },
    "another broker's WAL": { data, wal: holder.walDisk },
    "another broker's data": { data: holder.disk, wal },
    'data from an earlier start': { data: earlierStart.data, wal },
    'data from earlier in the last start': { data: thisStart.data, wal },
    'a WAL from an earlier start': { data, wal: earlierStart.wal },
    'a WAL from earlier in the last start': { data, wal: thisStart.wal },
    'wal.dir unset': { data, wal: undefined },
  };
  // A supervisor starts it again and again: no attempt may make the volumes look right.
  for (const [mistake, volumes] of random.shuffle([...Object.entries(mistakes), ...Object.entries(mistakes)])) {
    const watched = volumes.data === data ? wal : volumes.data;
    const before = contentOf(watched) + contentOf(wal);
    victim.wrongVolumes = volumes;
    await stage.expectRefusal(IdentityError, mistake);
    if (contentOf(watched) + contentOf(wal) !== before) throw new Violation(`A start with ${mistake} changes a volume`);
  }
  if (seed % 2 === 0) victim.wipe(random);
  else {
    // The victim alone has the records now.
    victim.start();
    await stage.append(1);
  }
  await stage.expectRecords();
}

/** Setting `wal.dir` moves the WAL, however often that is interrupted and whatever an operator has copied before. */
export async function movedWal(seed: number): Promise<void> {
  const stage = new Stage(seed, {});
  const { cluster, victim, others } = stage;
  const { random } = cluster;
  const [holder, absent] = others;
  await stage.begin();
  absent.crash(random, false);
  await stage.append(20, 20 * KIB);
  for (const node of [holder, victim]) node.crash(random, false);

  const wal = victim.newDisk();
  victim.walDisk = wal;
  wal.capacityBytes = 500 * KIB;
  await stage.expectRefusal(WalRoomError, 'a WAL volume that is too small');
  wal.capacityBytes = ROOMY_BYTES;
  // An interrupted cp, which syncs nothing.
  const segments = (): string[] => victim.disk.paths().filter(isWalPath);
  for (const path of segments().filter((each) => each.endsWith('.wal') && random.chance(0.5))) {
    const bytes = victim.disk.readBytes(path);
    wal.createFile(path.slice('wal/'.length)).write(0, bytes.subarray(0, random.pick([bytes.length, 4 * KIB])));
  }
  victim.onHalt = () => victim.crash(random, wal.paths().includes(WAL_OWNER_FILE));
  for (let operations = 0; segments().length > 0; operations += random.between(1, 6)) {
    victim.haltAfter = operations;
    victim.start();
    await cluster.until(() => victim.state === 'down', STEP_MS, 'A start is not interrupted');
  }
  // The victim alone has the records now.
  for (const node of [absent, victim]) node.start();
  await stage.append(1);
  await stage.expectRecords();
}

/** A small WAL volume is not full. A full volume of either kind stops only its broker, which can still restart. */
export async function fullVolume(seed: number): Promise<void> {
  // The threshold for records is more than a whole WAL volume.
  const stage = new Stage(seed, { 'wal.dir': 'wal', 'disk.free.min.bytes': `${4_096 * KIB}` });
  const { cluster, victim } = stage;
  const { random, nodes } = cluster;
  for (const node of nodes) node.walDisk!.capacityBytes = random.pick([900, 1_100, 1_600]) * KIB;
  await stage.begin();
  await stage.append(60, 20 * KIB);
  await cluster.until(() => nodes.every(({ driver }) => !driver!.diskFull), STEP_MS, 'A small WAL volume is full');

  const full = seed % 2 === 0 ? victim.walDisk! : victim.disk;
  // A WAL that has all the segments it may need works without free space.
  const { segments, bytesLimit } = victim.driver!.storage.stats;
  const hasAllItNeeds = full === victim.walDisk && segments >= bytesLimit / SEGMENT_BYTES + 2;
  await cluster.moveLeader(TOPIC, victim);
  const { capacityBytes } = full;
  for (let starts = 0; starts < 3; starts++) {
    full.capacityBytes = full.usedBytes;
    const isNoticed = (): boolean => victim.driver!.diskFull && cluster.leaderOf(TOPIC) !== victim;
    if (!hasAllItNeeds) await cluster.until(isNoticed, STEP_MS, 'A broker with a full volume leads');
    await stage.append(10, 20 * KIB);
    victim.crash(random, false);
    // Another broker on the volume takes what this one has freed.
    full.capacityBytes = full.usedBytes;
    victim.start();
    await cluster.until(() => victim.state === 'running', STEP_MS, 'A broker does not start on a full volume');
  }
  full.capacityBytes = capacityBytes;
  await cluster.until(() => !victim.driver!.diskFull, STEP_MS, 'A volume that has its space back stays full');
  await stage.expectRecords();
}

/** The leader's data volume hangs while its WAL volume works. The partition must get another leader. */
export async function stalledDataVolume(seed: number): Promise<void> {
  const stage = new Stage(seed);
  const { cluster, victim } = stage;
  await stage.begin();
  await cluster.moveLeader(TOPIC, victim);
  victim.spared = 'wal';
  victim.stalledUntilMs = cluster.time.now + 1.5 * STEP_MS;
  await stage.append(80, 20 * KIB, 2 * STEP_MS);
  if (cluster.leaderOf(TOPIC) === victim) throw new Violation('A broker with a stalled data volume leads');
  await cluster.time.runFor(Math.max(0, victim.stalledUntilMs - cluster.time.now));
  await stage.expectRecords();
}

function contentOf(disk: SimulatedDisk): string {
  const hash = new EventHash();
  for (const path of disk.paths()) hash.text(path).bytes(disk.readBytes(path));
  return `${hash.value} `;
}
