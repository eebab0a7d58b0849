/** Replica placement: `drain`, `undrain`, `decommission`, `rebalance`, `cluster throttle` and `partitions move`. */

import { type Command, InvalidArgumentError } from 'commander';
import { DOCTOR } from '../../admin-api/doctor.ts';
import type { Finding } from '../../admin-api/finding.ts';
import { type BrokerPlacement, PLACEMENT } from '../../admin-api/placement.ts';
import { areMoving, startMoves } from '../../client/admin/move-partitions.ts';
import { runCommand } from '../../client/admin/run-command.ts';
import { alterConfigs } from '../../client/configs.ts';
import { isFinalError, type KafkaClient } from '../../client/kafka-client.ts';
import { metadataApi } from '../../kafka-protocol/messages/metadata.ts';
import { nodeTimers } from '../../node/node-time.ts';
import { capital } from '../../std/capital.ts';
import { counted } from '../../std/counted.ts';
import { messageOf } from '../../std/message-of.ts';
import { sleep } from '../../std/sleep.ts';
import { actOnBrokerOrHost, type BrokerOrHost } from '../broker-or-host.ts';
import { addConnectionOptions, type ConnectionOptions, withClient } from '../connection-options.ts';
import { brokerList, wholeNumber } from '../option-values.ts';
import { brokers, print, printError, progress } from '../terminal.ts';
import { unregister } from './unregister.ts';

const POLL_MS = 500;
const FINDINGS_MS = 2_000;

export function addPlacementCommands(program: Command, cluster: Command): void {
  for (const parent of [program, cluster]) addBrokerCommands(parent);
  addConnectionOptions(
    cluster.command('throttle').description('limit the rate at which each broker sends snapshot transfers'),
  )
    .argument('<MB/S>', 'megabytes per second, or off', rateOrOff)
    .action((rate: number | 'off', options: ConnectionOptions) =>
      withClient(options, (client) => throttle(client, rate)),
    );
  const partitions = program.command('partitions').description('manage partition placement');
  addConnectionOptions(partitions.command('move').description('reassign a partition to other brokers'))
    .argument('<TOPIC>')
    .argument('<PARTITION>', 'partition number', wholeNumber(0))
    .requiredOption('--to <BROKER,...>', 'target brokers, with the preferred leader first', brokerList)
    .action((topic: string, partition: number, options: ConnectionOptions & { to: readonly number[] }) =>
      withClient(options, (client) => move(client, topic, partition, options.to)),
    );
}

function addBrokerCommands(parent: Command): void {
  const command = (name: string, description: string): Command =>
    addConnectionOptions(parent.command(name).description(description));

  actOnBrokerOrHost(command('drain', 'move all replicas off a broker or a host'), async (client, target) => {
    await drain(client, target);
    print(`${target.name} is drained. It gets no partitions until you run: flotilla undrain ${target.words}`);
  });
  actOnBrokerOrHost(
    command('undrain', 'let a drained broker or host hold partitions again'),
    async (client, { ids, host, name }) => {
      if (host === undefined) await runCommand(client, PLACEMENT.undrain, { broker: ids[0]! });
      else await runCommand(client, PLACEMENT.undrainHost, { host });
      print(`${name} can hold partitions again`);
    },
  );
  actOnBrokerOrHost(
    command('decommission', 'drain a broker or a host, wait for you to stop it, and unregister it'),
    decommission,
  );
  command('rebalance', 'even out the number of replicas per broker').action((options: ConnectionOptions) =>
    withClient(options, rebalance),
  );
}

async function drain(client: KafkaClient, target: BrokerOrHost): Promise<void> {
  const { ids, host, name } = target;
  if (host === undefined) await runCommand(client, PLACEMENT.drain, { broker: ids[0]! });
  else await runCommand(client, PLACEMENT.drainHost, { host });
  await waitForBrokers(client, target, (each) => {
    const total = (key: 'held' | 'stuck' | 'leaderless'): number => each.reduce((sum, broker) => sum + broker[key], 0);
    if (total('held') === 0) return undefined;
    const waitsFor = `${name} still holds ${counted(total('held'), 'partition')}`;
    if (total('stuck') + total('leaderless') < total('held')) return { waitsFor };
    const why =
      total('stuck') > 0
        ? `no other ${unitOf(each)} can take them. Start another one, or lower the replication factor`
        : 'they have no leader. Run flotilla doctor to see why';
    return { waitsFor, obstacle: `${waitsFor}: ${why}` };
  });
}

function unitOf(some: readonly BrokerPlacement[]): string {
  return some.some(({ brokerHost }) => brokerHost !== undefined) ? 'host' : 'broker';
}

async function decommission(client: KafkaClient, target: BrokerOrHost): Promise<void> {
  const { ids, name } = target;
  await drain(client, target);
  await waitForBrokers(client, target, (each) => {
    if (!each.some(({ votes }) => votes)) return undefined;
    const obstacle = `${name} must keep running: no other ${unitOf(each)} can replace it as a metadata voter. Start another one`;
    return {
      waitsFor: `${name} is leaving the metadata quorum`,
      ...(each.some(({ keepsVote }) => keepsVote) ? { obstacle } : {}),
    };
  });
  print(`${name} is drained. Stop it now`);
  await waitForBrokers(client, target, (each) =>
    each.some(({ isLive }) => isLive) ? { waitsFor: `${name} is still running` } : undefined,
  );
  // The controller may change during the request, before or after it takes effect.
  await waitFor(client, async () => {
    const left = (await runCommand(client, PLACEMENT.status, {})).brokers.filter(({ broker }) => ids.includes(broker));
    try {
      for (const { broker } of left) await unregister(client, broker);
      return undefined;
    } catch (error) {
      if (!isFinalError(error)) throw error;
      return { waitsFor: `${name} is being unregistered`, obstacle: (error as Error).message };
    }
  });
  print(`${name} was removed from the cluster`);
}

async function rebalance(client: KafkaClient): Promise<void> {
  // Repeat the request on every poll, because a new controller does not know about the rebalance.
  await waitFor(client, async () => {
    const { isMoving, moving } = await runCommand(client, PLACEMENT.rebalance, {});
    return isMoving ? { waitsFor: `Moving ${counted(moving, 'partition')}` } : undefined;
  });
  for (const { broker, replicas, isLive } of (await runCommand(client, PLACEMENT.status, {})).brokers.toSorted(
    (a, b) => a.broker - b.broker,
  )) {
    print(`Broker ${broker} holds ${counted(replicas, 'replica')}${isLive ? '' : ', and is offline'}`);
  }
}

interface Pending {
  readonly waitsFor: string;
  /** Why waiting will not help unless something changes. */
  readonly obstacle?: string;
}

function waitForBrokers(
  client: KafkaClient,
  { ids, name, words }: BrokerOrHost,
  check: (brokers: readonly BrokerPlacement[]) => Pending | undefined,
): Promise<void> {
  return waitFor(client, async () => {
    const own = (await runCommand(client, PLACEMENT.status, {})).brokers.filter(({ broker }) => ids.includes(broker));
    if (own.some(({ state }) => state !== 'leaving')) throw new Error(`${name} was undrained meanwhile`);
    const pending = check(own);
    if (pending?.obstacle === undefined) return pending;
    return { ...pending, obstacle: `${pending.obstacle}. To cancel the drain: flotilla undrain ${words}` };
  });
}

/** An obstacle fails the wait only after it has lasted for `--timeout`, because a broker restart looks like one. */
async function waitFor(client: KafkaClient, look: () => Promise<Pending | undefined>): Promise<void> {
  let unhinderedMs = client.clock.monotonicMs();
  let checkedMs = unhinderedMs;
  let findings: readonly Finding[] = [];
  try {
    for (let pending = await look(); pending !== undefined; pending = await look()) {
      const nowMs = client.clock.monotonicMs();
      if (nowMs - checkedMs >= FINDINGS_MS) {
        findings = await findingsOf(client);
        checkedMs = nowMs;
      }
      const obstacle = pending.obstacle ?? lackOfSpace(findings);
      if (obstacle === undefined) unhinderedMs = nowMs;
      else if (nowMs - unhinderedMs >= client.timeoutMs) throw new Error(obstacle);
      const copies = findings.filter(({ activity }) => activity === 'copying');
      progress([pending.waitsFor, ...copies.map(({ cause }) => cause)].join('. '));
      await sleep(nodeTimers, POLL_MS);
    }
  } finally {
    progress('');
  }
}

async function findingsOf(client: KafkaClient): Promise<Finding[]> {
  const listed = (await client.metadata([])).brokers;
  const problems = await Promise.all(
    listed.map(({ nodeId }) =>
      runCommand(client, DOCTOR.problems, {}, nodeId)
        .then(({ problems }) => problems)
        .catch(() => []),
    ),
  );
  return problems.flat();
}

function lackOfSpace(findings: readonly Finding[]): string | undefined {
  const found = findings.find(({ code }) => code === 'replica-lacks-space');
  return found && `${found.problem}. ${found.remedy}`;
}

function rateOrOff(text: string): number | 'off' {
  if (text === 'off') return text;
  if (/^[1-9]\d{0,5}$/.test(text)) return Number(text);
  throw new InvalidArgumentError('Expected a whole number of megabytes per second, such as 50, or off.');
}

async function throttle(client: KafkaClient, rate: number | 'off'): Promise<void> {
  const live = (await client.metadata([])).brokers.map(({ nodeId }) => nodeId);
  // Listing offline brokers needs a permission that changing configs does not.
  const registered = await runCommand(client, PLACEMENT.status, {}).then(
    (status) => status.brokers.map(({ broker }) => broker),
    (error: unknown) => {
      printError(`Offline brokers keep their rate, because they cannot be listed: ${messageOf(error)}`);
      return [];
    },
  );
  const ids = [...new Set([...live, ...registered])].sort((a, b) => a - b);
  const change = { name: 'leader.replication.throttled.rate', value: rate === 'off' ? null : `${rate * 1e6}` };
  for (const id of ids)
    await alterConfigs(client, { kind: 'broker', name: `${id}` }, [change], { isOffline: !live.includes(id) });
  const limit = rate === 'off' ? 'no limit' : `at most ${rate} MB/s each`;
  print(
    `${capital(brokers(ids))}: ${limit} for snapshot transfers${rate === 'off' ? '; reassignments yield to producers' : ''}`,
  );
}

async function move(client: KafkaClient, topic: string, partition: number, replicas: readonly number[]): Promise<void> {
  const targets = [{ partitionIndex: partition, replicas }];
  await startMoves(client, topic, targets);
  await waitFor(client, async () =>
    (await areMoving(client, topic, targets)) ? { waitsFor: `Moving partition ${partition} of ${topic}` } : undefined,
  );
  const { topics } = await client.askController({
    api: metadataApi,
    body: { topics: [{ name: topic }], allowAutoTopicCreation: false },
  });
  const placed = topics[0]?.partitions.find(({ partitionIndex }) => partitionIndex === partition)?.replicaNodes ?? [];
  const where = `Partition ${partition} of ${topic} is on brokers ${placed.join(', ')}`;
  if (placed.join() !== replicas.join())
    throw new Error(`${where}: the reassignment was cancelled, or a target broker is drained or lost`);
  print(where);
}
