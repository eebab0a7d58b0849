/**
 * The demo kills brokers under kafkajs producers with default settings, and verifies every acknowledged
 * record. It kills them one by one until none is left, then all at once, then each in turn. A failure exits non-zero.
 */
import { violations } from './ledger.ts';
import { Load, PARTITIONS } from './load.ts';
import { isExactlyOnce, PRODUCER_STYLES } from './producer-styles.ts';
import { ScratchCluster } from './scratch-cluster.ts';
import { progress, type Row, say, table, title } from './screen.ts';

const NODES = 3;
const LOAD_BEFORE_MS = 1_500;
const NO_QUORUM_MS = 2_000;
const ROLLING_PAUSE_MS = 1_000;

const rows: Row[] = [];
let lost = 0;
const pause = (ms: number) => new Promise<void>((resolve) => setTimeout(resolve, ms));
const seconds = (ms: number) => `${(ms / 1000).toFixed(2)} s`;

function row(phase: string, alive: number, facts: Partial<Omit<Row, 'phase' | 'alive'>> = {}): void {
  rows.push({
    phase,
    alive: `${alive}/${NODES}`,
    produced: '',
    acknowledged: '',
    readBack: '',
    lost: '',
    duplicates: '',
    extra: '',
    recovery: '',
    problems: [],
    ...facts,
  });
}

/** Runs `act` as a phase in which all records, or none, must be acknowledged. Returns a sentence about it. */
async function phase(name: string, alive: number, { ledger }: Load, act: () => unknown): Promise<string> {
  const before = { produced: ledger.attempted.length, acknowledged: ledger.acknowledged.length };
  await act();
  const produced = ledger.attempted.length - before.produced;
  const acknowledged = ledger.acknowledged.length - before.acknowledged;
  const expected = alive > NODES / 2 ? produced : 0;
  const problems = acknowledged === expected ? [] : [`${acknowledged} acknowledged instead of ${expected}`];
  row(name, alive, { produced: `${produced}`, acknowledged: `${acknowledged}`, problems });
  return `${acknowledged} of ${produced} acknowledged`;
}

/** Stops the producers, reads their topics and adds the row that compares the two. Returns a sentence about it. */
async function verify(name: string, load: Load, recovery: string): Promise<string> {
  await load.stop();
  progress('reading everything');
  const verdict = await load.verify();
  lost += verdict.lost.length;
  row(name, NODES, {
    produced: `${load.ledger.attempted.length}`,
    acknowledged: `${verdict.acknowledged}`,
    readBack: `${verdict.readBack}`,
    lost: `${verdict.lost.length}`,
    duplicates: `${verdict.allowedDuplicates + verdict.doubled.length}`,
    extra: `${verdict.unacknowledgedPresent}`,
    recovery,
    problems: violations(verdict),
  });
  for (const [error, count] of load.errors) say(`   ${count} × rejected, producer kept: ${error}`);
  return `${verdict.readBack} of ${verdict.acknowledged} acknowledged records read back`;
}

/** Starts the dead brokers. Returns how long it took until the first acknowledgement, when all producers have one. */
async function restartAll(cluster: ScratchCluster, load: Load): Promise<string> {
  const restartedMs = performance.now();
  const [firstMs] = await Promise.all([load.untilAllAcknowledged(), cluster.command('start', '--no-console')]);
  const recovery = seconds(firstMs - restartedMs);
  say(`   first acknowledgement ${recovery} after the restart began, including kafkajs's backoff`);
  return recovery;
}

async function cascade(cluster: ScratchCluster): Promise<void> {
  title('Cascade: one broker after the other');
  const load = await Load.connect(cluster.brokers, 'cascade');
  row('1 all brokers up', 3);
  say(`2  3 of 3 brokers: ${await phase('2 produce', 3, load, () => load.round())}`);

  await cluster.command('kill', '1');
  say(`3  broker 1 killed, 2 of 3 left: ${await phase('3 kill -9 broker 1, produce', 2, load, () => load.round())}`);

  await cluster.command('kill', '2');
  const minority = await phase('4 kill -9 broker 2, produce', 1, load, () => {
    load.start();
    return pause(NO_QUORUM_MS);
  });
  say(`4  broker 2 killed, no quorum: ${minority} in ${seconds(NO_QUORUM_MS)}; kafkajs keeps retrying`);

  await cluster.command('kill', '3');
  say('5  broker 3 killed: outage');
  row('5 kill -9 broker 3: outage', 0);

  say('6  restart');
  row('6 restart', 3, { recovery: await restartAll(cluster, load) });
  say(`7  ${await verify('7 consume', load, '')}`);
}

async function simultaneous(cluster: ScratchCluster): Promise<void> {
  title('Simultaneous: all brokers at once, under load');
  const load = await Load.connect(cluster.brokers, 'simultaneous');
  load.start();
  await pause(LOAD_BEFORE_MS);
  await cluster.command('kill', '1', '2', '3');
  say(`all three killed after ${load.ledger.acknowledged.length} acknowledged records`);
  say(await verify('kill -9 all at once', load, await restartAll(cluster, load)));
}

/** Returns lines about the clients' pauses. Only this part keeps a quorum throughout. */
async function rolling(cluster: ScratchCluster): Promise<string[]> {
  title('Rolling: each broker killed and brought back in turn, under load');
  const load = await Load.connect(cluster.brokers, 'rolling');
  const consumer = await load.consume();
  load.start();
  await pause(LOAD_BEFORE_MS);
  for (let broker = 1; broker <= NODES; broker++) {
    const before = load.ledger.acknowledged.length;
    await cluster.command('kill', String(broker));
    await pause(ROLLING_PAUSE_MS);
    await cluster.command('restart', String(broker));
    say(`broker ${broker} killed and back; ${load.ledger.acknowledged.length - before} records acknowledged meanwhile`);
    await Promise.all([load.untilAllAcknowledged(), pause(ROLLING_PAUSE_MS)]);
  }
  const longest = seconds(load.longestSendMs);
  say(await verify('kill -9 each in turn', load, `${longest} pause`));
  return [
    'Longest pause while each broker was killed in turn',
    `  producer  ${longest.padStart(7)}  from a send to its outcome`,
    `  consumer  ${seconds(consumer.longestPauseMs).padStart(7)}  from an acknowledgement to the delivery`,
  ];
}

const startedMs = performance.now();
title('Flotilla demo: kill -9 anything, everything acknowledged comes back');
const cluster = await ScratchCluster.create(NODES);
// The brokers are detached, so no signal to the demo reaches them.
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => cluster.destroy().finally(() => process.exit(1)));
let failed = false;
let pauses: string[] = [];
try {
  const upMs = performance.now();
  await cluster.command('start', '--no-console', '--nodes', String(NODES));
  say(`1  3 of 3 brokers up in ${seconds(performance.now() - upMs)}: ${cluster.brokers.join(',')}`);
  const names = (isOnce: boolean): string =>
    PRODUCER_STYLES.flatMap((style) => (isExactlyOnce(style) === isOnce ? style.name : [])).join(', ');
  say(`kafkajs producers with default settings send 1, 61 or a random number of records to ${PARTITIONS} partitions`);
  say(`  exactly once and in order: ${names(true)}`);
  say(`  at least once: ${names(false)}`);
  await cascade(cluster);
  await simultaneous(cluster);
  pauses = await rolling(cluster);
} catch (error) {
  failed = true;
  say(`The demo failed: ${error instanceof Error ? error.message : String(error)}`);
} finally {
  await cluster.destroy();
}
table(rows);
if (pauses.length > 0) say(['', ...pauses].join('\n  '));
failed ||= rows.some(({ problems }) => problems.length > 0);
say(
  `\n  ${failed ? 'FAILED' : 'Every acknowledged record came back'}: ${lost} lost, in ${seconds(performance.now() - startedMs)}`,
);
// After a failure kafkajs may still be retrying.
process.stdout.write('', () => process.exit(failed ? 1 : 0));
