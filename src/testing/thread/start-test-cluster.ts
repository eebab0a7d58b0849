import { createRequire } from 'node:module';
import type { ConsoleBundle, RunningConsole } from '../../cli/watch/console.ts';
import { nodeClock } from '../../node/node-time.ts';
import { messageOf } from '../../std/message-of.ts';
import { advanceTime } from '../cluster/advance-time.ts';
import { ClientRequests } from '../cluster/client-requests.ts';
import { ControlClient } from '../cluster/control-client.ts';
import { TestBrokers } from '../cluster/test-brokers.ts';
import { TestGroups } from '../cluster/test-groups.ts';
import { CLIENT_LISTENER } from '../cluster/test-properties.ts';
import { TestTopics } from '../cluster/test-topics.ts';
import type { Obstacle } from '../cluster/wait-until.ts';
import { LOOPBACK } from '../machine/reserve-port.ts';
import type { Addresses } from '../messages.ts';
import { faultMethods } from './fault-methods.ts';
import type { Input, Methods } from './inputs.ts';

export interface StartedCluster {
  readonly addresses: Addresses;
  readonly methods: Methods;
}

/** Puts a test cluster together. A start that fails leaves nothing running. */
export async function startTestCluster(
  { options }: Input<'startCluster'>,
  log: (line: string) => void,
): Promise<StartedCluster> {
  const requests = new ClientRequests(() => brokers, options.productionRouting === true);
  const brokers: TestBrokers = new TestBrokers({
    ...options,
    log: options.log ? log : undefined,
    wrapHandler: requests.wrap,
  });
  try {
    await brokers.start();
    const control = new ControlClient(brokers);
    const topics = new TestTopics(brokers, control.client);
    await topics.createFirst(options.topics);
    return {
      addresses: { brokers: brokers.cluster.addresses(CLIENT_LISTENER), registries: brokers.cluster.registryUrls() },
      methods: methodsOf(brokers, control, topics, requests),
    };
  } catch (error) {
    await brokers.stop();
    throw error;
  }
}

function methodsOf(
  brokers: TestBrokers,
  control: ControlClient,
  topics: TestTopics,
  requests: ClientRequests,
): Methods {
  const groups = new TestGroups(brokers, control.client, requests.fetches);
  let site: Promise<RunningConsole> | undefined;
  /** An error, such as a missing topic or leader, is one more thing to wait out. */
  const wait = (check: () => Promise<Obstacle>, timeoutMs: number, signal: AbortSignal): Promise<void> =>
    brokers.until(() => check().catch(messageOf), timeoutMs, signal);

  return {
    ...faultMethods(brokers, control, requests.faults),
    createTopic: ({ name, topic }) => topics.create(name, topic),
    produce: ({ topic, records }) =>
      topics.produce(
        topic,
        records.map(({ offset: _, headers, timestamp = nodeClock.wallMs(), ...record }) => ({
          ...record,
          timestamp,
          headers: Object.entries(headers).map(([key, value]) => ({ key, value })),
        })),
      ),
    records: ({ topic, options }) => topics.records(topic, options.uncommitted),
    async waitForRecords({ topic, count, options }, signal) {
      const { check, records } = topics.follow(topic, count, options.uncommitted);
      const explain = (missing: Obstacle): Obstacle => missing && [missing, ...groups.idleGroups()].join('; ');
      await wait(() => check().then(explain), options.timeout, signal);
      return records();
    },
    waitForGroup: ({ group, options }, signal) =>
      wait(() => groups.checkMembers(group, options.members), options.timeout, signal),
    waitForLag: ({ group, lag, options }, signal) => wait(() => groups.checkLag(group, lag), options.timeout, signal),
    leader: ({ topic, partition }) => topics.leader(topic, partition),
    coordinator: async ({ group }) => (await groups.coordinator(group)).id,
    rebalance: ({ group }) => groups.rebalance(group),
    expireSession: ({ group, clientId }) => groups.expireSession(group, clientId),
    advanceTime: ({ by }) => advanceTime(brokers, by),
    async openConsole() {
      site ??= openConsole(control);
      return (await site).url;
    },
    async stop() {
      control.client.close();
      (await site?.catch(() => undefined))?.close();
      await brokers.stop();
      brokers.throwFailure();
    },
  };
}

function openConsole({ endpoints }: ControlClient): Promise<RunningConsole> {
  const { serveConsole } = createRequire(import.meta.url)('./serve-console.cjs') as ConsoleBundle;
  return serveConsole({
    bootstrapServer: endpoints,
    name: 'Test cluster',
    host: LOOPBACK,
    port: 0,
    readOnly: false,
    timeout: 15,
    stuckAfter: 60,
  });
}
