/** Kept files and maps are corrupted or lost. */
import { decodeHoles, ROW_BYTES } from '../../../../src/broker/partition/kept/hole.ts';
import { loseWal, recover } from '../../cluster/recovery-operator.ts';
import { Violation } from '../../raft-oracle.ts';
import { problemsAt } from '../problems-at.ts';
import { deleteRecords } from '../tiered-topic.ts';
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
  const maps = stage.mapPaths();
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
  node.crash(random, false);
  const putAllBack = takeAway(stage, stage.keptPaths());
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
  const putBack = takeAway(stage, released);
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
  const topics = ['a', 'b', 'c', 'd', 'e', 'f'];
  await stage.begin(topics, [1, 2, 3]);
  await stage.write(topics, 40);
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
  for (const topic of topics) await stage.expectRecords(topic);
}

/** The only replica starts without its maps, so that nothing seems to need its kept files. Then the maps come back. */
export async function forgottenMaps(seed: number): Promise<void> {
  const stage = new KeptStage(seed, {}, NO_SCRUB);
  const { node } = stage;
  await stage.begin(TOPICS);
  await stage.write(TOPICS, 120);
  await stage.step(node.stop());
  stage.damaged.add(node.brokerId);
  const putBack = takeAway(stage, stage.mapPaths());
  await stage.startNode();
  await stage.time.runFor(5_000);
  const problems = await problemsAt(stage, node);
  await stage.step(node.stop());
  await putBack();
  for (const topic of TOPICS) await stage.expectRecords(topic);
  if (!problems.some(({ code, problem }) => code === 'kept-segments-missing' && problem.includes('.map')))
    throw new Violation('Doctor does not name the maps');
  if (problems.some(({ code }) => code.startsWith('dead-bytes'))) throw new Violation('Doctor calls live bytes dead');
}

/** Producers go on while the map of an active segment is missing. Putting it back must not hide their batches. */
export async function writesWithoutMap(seed: number): Promise<void> {
  const stage = new KeptStage(seed, {}, NO_SCRUB);
  const { node, random } = stage;
  await stage.begin(['some']);
  await stage.configure('some', { 'segment.bytes': `${2 ** 24}` });
  await stage.write(['some'], 120);
  await stage.restart();
  await stage.write(['some'], 120);
  if (seed % 2 === 0) await stage.step(node.stop());
  else node.crash(random, false);
  stage.damaged.add(node.brokerId);
  const putBack = takeAway(stage, stage.mapPaths());
  const usual = node.disk.onOperation;
  // The replay must come before the collector's first look at the map.
  node.disk.onOperation = (operation) => (operation.path.endsWith('.map') ? { delayMs: 3_000 } : usual(operation));
  await stage.startNode();
  await stage.write(['some'], 120);
  node.disk.onOperation = usual;
  await stage.step(node.stop());
  for (const path of stage.mapPaths()) node.disk.loseFile(path);
  await putBack();
  await stage.write(['some'], 60);
  await stage.restart();
  await stage.expectRecords('some');
}

/** A kept file of the only replica is deleted while its broker runs. */
export async function deletedKeptFile(seed: number): Promise<void> {
  const stage = new KeptStage(seed);
  const { node, random } = stage;
  await stage.begin(TOPICS);
  await stage.write(TOPICS, 120);
  const { path } = node.keptFiles!.byId.get(random.pick(releasedHoles(stage)).hole.place.keptId)!;
  stage.damaged.add(node.brokerId);
  node.keptFiles!.closeFiles();
  node.disk.loseFile(path);
  await stage.time.runFor(40_000);
  const missing = (await problemsAt(stage, node)).find(({ code }) => code === 'kept-segments-missing');
  if (!missing?.problem.includes(path)) throw new Violation('Doctor does not name the file');
}

/** A row of a map is corrupt or unreadable for good. Its file stays until the repair, and then all files go. */
export async function lostRow(seed: number): Promise<void> {
  const stage = new KeptStage(seed, {}, NO_SCRUB);
  const { node, random } = stage;
  await stage.begin(TOPICS, [1, 2, 3]);
  await stage.write(TOPICS, 120);
  const released = stage.releasedPaths();
  const { path, hole } = random.pick(releasedHoles(stage));
  const keptPath = node.keptFiles!.byId.get(hole.place.keptId)!.path;
  await stage.step(node.stop());
  stage.damaged.add(node.brokerId);
  if (seed % 2 === 0) node.disk.flipBit(path, hole.row * ROW_BYTES, 0);
  else breakSector(stage, path, hole.row * ROW_BYTES);
  await stage.startNode();
  for (const other of stage.nodes.slice(1)) other.crash(random, false);
  await stage.time.runFor(5_000);
  node.jumpClock(10 * 86_400_000);
  await stage.time.runFor(5_000);
  const isRepaired = node.disk.readBytes(path.replace('.map', '.log'), hole.position, 16).some((byte) => byte > 0);
  if (!isRepaired && !stage.keptPaths().includes(keptPath)) throw new Violation('The file of a lost row is removed');
  for (const other of stage.nodes.slice(1)) other.start();
  const isCollected = (): boolean => !stage.keptPaths().some((each) => released.includes(each));
  await stage.until(isCollected, 4 * STEP_MS, 'Kept files stay after the repair');
  for (const topic of TOPICS) await stage.expectRecords(topic);
}

/** A deleted batch of the only replica is in a bad sector, and live ones are filled in the same step. */
export async function unreadableDeletedBatch(seed: number): Promise<void> {
  const stage = new KeptStage(seed, {}, NO_SCRUB);
  const { node } = stage;
  await stage.begin(['some']);
  await stage.configure('some', { 'segment.bytes': `${2 ** 24}` });
  await stage.write(['some'], 200);
  await stage.restart();
  await stage.until(() => stage.leaderOf('some') !== undefined, STEP_MS, 'The topic has no leader');
  const [first, , , live] = releasedHoles(stage).map(({ hole }) => hole);
  const { path } = node.keptFiles!.byId.get(first!.place.keptId)!;
  await stage.retry(() => deleteRecords(stage, live!.baseOffset, 'some'), STEP_MS, 'Nothing is deleted');
  stage.damaged.add(node.brokerId);
  breakSector(stage, path, first!.place.position);
  node.jumpClock(10 * 86_400_000);
  await stage.until(() => !stage.keptPaths().includes(path), STEP_MS, 'A deleted batch holds its kept file');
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

/** Returns the function that puts the files back and starts the broker. */
function takeAway(stage: KeptStage, paths: readonly string[]): () => Promise<void> {
  const { disk } = stage.node;
  const files = paths.map((path) => [path, disk.readBytes(path)] as const);
  for (const path of paths) disk.loseFile(path);
  return async () => {
    for (const [path, bytes] of files) disk.createFile(path).damage(0, bytes);
    await stage.startNode();
  };
}

/** The holes in files that the WAL has released, with the paths of their maps. */
function releasedHoles(stage: KeptStage) {
  const { disk, keptFiles } = stage.node;
  return stage
    .mapPaths()
    .flatMap((path) => decodeHoles(disk.readBytes(path), 0).map((hole) => ({ path, hole })))
    .filter(({ hole }) => keptFiles!.byId.get(hole.place.keptId)?.isInWal === false);
}

function breakSector({ node: { disk } }: KeptStage, badPath: string, at: number): void {
  const usual = disk.onOperation;
  disk.onOperation = (operation) => {
    const { kind, path, position, length } = operation;
    const isHit = kind === 'read' && path === badPath && position <= at && at < position + length;
    return isHit ? { error: 'EIO' } : usual(operation);
  };
}
