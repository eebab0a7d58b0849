/** Kept files and maps are corrupted or lost. */
import { loseWal, recover } from '../../cluster/recovery-operator.ts';
import { Violation } from '../../raft-oracle.ts';
import { problemsAt } from '../problems-at.ts';
import { KeptStage, STEP_MS } from './kept-stage.ts';

const TOPICS = ['some', 'other'];
const NO_SCRUB = { 'scrub.interval.ms': '3600000', 'scrub.bytes.per.second': '1024' };

/** Without a read or a scrub, the next start finds what is lost, and the other replicas repair it. */
export async function lostKeptFiles(seed: number): Promise<void> {
  const stage = new KeptStage(seed, {}, NO_SCRUB);
  const { node, random } = stage;
  await stage.begin(TOPICS, [1, 2, 3]);
  await stage.write(TOPICS, 120);
  const released = stage.releasedPaths();
  await stage.step(node.stop());
  stage.damaged.add(node.brokerId);
  const maps = node.disk.paths().filter((path) => path.endsWith('.map'));
  for (const path of random.shuffle(seed % 2 === 0 ? maps : released).slice(0, 3)) node.disk.loseFile(path);
  await stage.startNode();
  await stage.time.runFor(10_000);
  for (const other of stage.nodes.slice(1)) other.crash(random, false);
  for (const topic of TOPICS) {
    if ((await stage.step(stage.readFiles(topic))).length !== 120) throw new Violation(`${topic} is not repaired`);
  }
}

/** The only replica starts without its kept files, first while the WAL needs some and then when it does not. */
export async function forgottenKeptFiles(seed: number): Promise<void> {
  const stage = new KeptStage(seed, {}, NO_SCRUB);
  const { node, random } = stage;
  await stage.begin(TOPICS);
  await stage.write(TOPICS, 100);
  const takeAway = (paths: readonly string[]): (() => Promise<void>) => {
    const files = paths.map((path) => [path, node.disk.readBytes(path)] as const);
    for (const path of paths) node.disk.loseFile(path);
    return async () => {
      for (const [path, bytes] of files) node.disk.createFile(path).damage(0, bytes);
      await stage.startNode();
    };
  };
  node.crash(random, false);
  const putAllBack = takeAway(stage.keptPaths());
  let refusal = '';
  stage.onFailed = (_, error) => {
    refusal = `${error}`;
    return true;
  };
  node.start();
  await stage.until(() => refusal.includes('topics/kept'), STEP_MS, 'The start does not name the missing folder');
  node.crash(random, false);
  stage.onFailed = () => false;
  await putAllBack();
  for (const topic of TOPICS) await stage.expectRecords(topic);

  const released = stage.releasedPaths();
  await stage.step(node.stop());
  stage.damaged.add(node.brokerId);
  const putBack = takeAway(released);
  await stage.startNode();
  await stage.time.runFor(15_000);
  if (!(await problemsAt(stage, node)).some(({ code }) => code === 'kept-segments-missing'))
    throw new Violation('Doctor does not name the missing files');
  await stage.step(node.stop());
  await putBack();
  for (const topic of TOPICS) await stage.expectRecords(topic);
}

/** A corrupt file is due while the other replicas are down. It must stay until they have repaired it. */
export async function corruptKeptFile(seed: number): Promise<void> {
  const stage = new KeptStage(seed, {}, NO_SCRUB);
  const { node, random, time } = stage;
  await stage.begin(TOPICS, [1, 2, 3]);
  await stage.write(TOPICS, 120);
  const path = random.pick(stage.releasedPaths());
  stage.damaged.add(node.brokerId);
  node.disk.damage(path, 20_000, random.bytes(60_000));
  for (const other of stage.nodes.slice(1)) other.crash(random, false);
  node.jumpClock(10 * 86_400_000);
  await time.runFor(70_000);
  if (!stage.keptPaths().includes(path)) throw new Violation('A corrupt kept file is removed before its repair');
  const stuck = (await problemsAt(stage, node)).find(({ code }) => code === 'dead-bytes-stuck');
  if (!stuck?.cause.includes('corrupt')) throw new Violation('Doctor does not say why the file stays');
  for (const other of stage.nodes.slice(1)) other.start();
  await stage.until(() => !stage.keptPaths().includes(path), 4 * STEP_MS, 'A repaired kept file stays');
  for (const topic of TOPICS) await stage.expectRecords(topic);
}

/** While a recovery is under way, no replica has opened its files, so no kept file seems to be needed. */
export async function keptWithoutWal(seed: number): Promise<void> {
  const stage = new KeptStage(seed);
  const { nodes } = stage;
  stage.ignoreHistory();
  await stage.begin(TOPICS);
  await stage.write(TOPICS, 60);
  await stage.step(Promise.all(nodes.map((node) => node.stop())));
  for (const node of nodes) {
    stage.damaged.add(node.brokerId);
    await stage.step(loseWal(node));
  }
  for (const node of nodes) node.start();
  await stage.time.runFor(20_000);
  await stage.step(recover(stage.client, []));
  await stage.write(TOPICS, 60);
  for (const topic of TOPICS) await stage.expectRecords(topic);
  await stage.expectCollected();
}
