/**
 * Restarts hosts one at a time, each only when the cluster can do without it. Progress is derived from the builds
 * that brokers report, so an interrupted upgrade resumes when it is run again.
 */
import type { BrokerView } from './broker-views.ts';

export interface RollingUpgrade {
  /** The target version; brokers that run it are skipped. If undefined, all restart with whatever is installed. */
  readonly version: string | undefined;
  /** The target commit. If it is known, a broker is skipped only if it reports this commit too. */
  readonly commit?: string | undefined;
  look(): Promise<readonly BrokerView[]>;
  /** Resolves when the restart has been requested. */
  restart(broker: BrokerView): Promise<void>;
  say(text: string): void;
  nowMs(): number;
  pause(): Promise<void>;
  /** How long brokers may take to be ready again. */
  readonly waitMs: number;
}

/** Short, because a problem that exists before the first restart rarely clears by itself. */
const FIRST_WAIT_MS = 15_000;
/** Findings that restarting another broker would make worse. A broker's own findings do not block its restart. */
const WORSE = new Set([
  'barred-replicas',
  'broker-away',
  'disk-full',
  'disk-stalled',
  'next-failure-stops-writes',
  'no-controller',
  'no-leader',
  'replicas-behind',
  'too-few-replicas',
  'wal-disk-full',
]);

/** Those that a broker which is not ready does not cause on others. */
const OF_DISKS = new Set(['barred-replicas', 'disk-full', 'disk-stalled']);

/** Resolves with the brokers that it restarted. */
export async function upgradeBrokers(upgrade: RollingUpgrade): Promise<readonly number[]> {
  const restarted: number[] = [];
  for (;;) {
    const waitMs = restarted.length === 0 ? Math.min(FIRST_WAIT_MS, upgrade.waitMs) : upgrade.waitMs;
    const host = await waitUntil(upgrade, waitMs, (brokers) => {
      const broker = nextBroker(brokers, upgrade, restarted);
      const obstacle = obstacleTo(brokers, broker?.id);
      if (obstacle !== undefined) return { obstacle };
      return {
        found: broker === undefined ? [] : [broker, ...hostOf(brokers, broker.id).filter((each) => each !== broker)],
      };
    });
    if (host.length === 0) return restarted;
    for (const now of await restartHost(upgrade, host)) {
      checkBuild(upgrade, now);
      restarted.push(now.id);
      upgrade.say(`Broker ${now.id} is ready${now.version === undefined ? '' : ` with version ${now.version}`}`);
    }
  }
}

/** Throws if a restarted broker runs another build than the target. */
function checkBuild(upgrade: RollingUpgrade, { id, version, commit }: BrokerView): void {
  const mismatch = (found: string, wanted: string): Error =>
    new Error(
      `Broker ${id} runs ${found} instead of ${wanted} after its restart: install the new version on its host, or pass --all to accept any version`,
    );
  if (upgrade.version === undefined) return;
  if (version !== upgrade.version) throw mismatch(version ?? 'an older version', upgrade.version);
  if (upgrade.commit === undefined || commit === upgrade.commit) return;
  if (commit !== undefined) throw mismatch(`commit ${commit}`, upgrade.commit);
  upgrade.say(`Broker ${id} was built without a commit, so only its version is checked`);
}

/**
 * Restarts the first of these brokers, and resolves with all that came back as new processes. A supervisor restarts the
 * whole host. Brokers that run as separate services keep their session, and get a turn of their own.
 */
async function restartHost(upgrade: RollingUpgrade, host: readonly BrokerView[]): Promise<readonly BrokerView[]> {
  const next = host[0]!;
  upgrade.say(
    `Restarting broker ${next.id}${host.length > 1 ? ` and waiting for all of host ${next.brokerHost}` : ''}`,
  );
  await upgrade.restart(next);
  return waitUntil(upgrade, upgrade.waitMs, (brokers) => {
    const found: BrokerView[] = [];
    for (const { id, session } of host) {
      const broker = brokers.find((each) => each.id === id);
      if (broker === undefined) return { obstacle: `Broker ${id} is offline` };
      const isOld = broker.session !== undefined && broker.session === session;
      if (isOld && id === next.id)
        return { obstacle: `Broker ${id} was not restarted: the old process is still running` };
      if (broker.unready !== undefined) return { obstacle: notReady(broker) };
      if (!isOld) found.push(broker);
    }
    return { found };
  });
}

/** The brokers that may go down with broker `id`, itself included. */
function hostOf(brokers: readonly BrokerView[], id: number | undefined): BrokerView[] {
  const name = brokers.find((broker) => broker.id === id)?.brokerHost;
  return brokers.filter((broker) => broker.id === id || (name !== undefined && broker.brokerHost === name));
}

/** Hosts that are not ready go first. The controller's goes last, so that it fails over only once. */
function nextBroker(
  brokers: readonly BrokerView[],
  { version, commit }: RollingUpgrade,
  restarted: readonly number[],
): BrokerView | undefined {
  const rank = ({ id }: BrokerView): number => {
    const host = hostOf(brokers, id);
    if (host.some(({ unready }) => unready !== undefined)) return 0;
    return host.some(({ isController }) => isController) ? 2 : 1;
  };
  const isCurrent = (broker: BrokerView): boolean =>
    version !== undefined && broker.version === version && (commit === undefined || broker.commit === commit);
  return brokers
    .filter((broker) => !restarted.includes(broker.id) && !isCurrent(broker))
    .sort((some, other) => rank(some) - rank(other))[0];
}

/** Why the host of broker `id` must not be restarted now or, without an id, why the upgrade is not finished. */
export function obstacleTo(brokers: readonly BrokerView[], id: number | undefined): string | undefined {
  const host = hostOf(brokers, id);
  const others = brokers.filter((broker) => !host.includes(broker));
  const missing = others.find(({ unready }) => unready !== undefined);
  if (missing !== undefined) return notReady(missing);
  // Restarting brokers that are not ready cannot reduce availability.
  if (host.every(({ unready }) => unready !== undefined)) return undefined;
  const codes = host.some(({ unready }) => unready !== undefined) ? OF_DISKS : WORSE;
  const name = host.length > 1 ? `host ${host[0]!.brokerHost}` : `broker ${id}`;
  const crowded = brokers
    .flatMap(({ problems }) => problems)
    .find(({ code }) => host.length > 1 && (code === 'replicas-share-host' || code === 'voters-share-host'));
  const worse =
    crowded ??
    others
      .flatMap(({ problems }) => problems)
      .find(({ code, severity }) => codes.has(code) && (code !== 'broker-away' || severity !== 'notice'));
  return worse && `${worse.problem}, and restarting ${name} would make it worse. ${worse.remedy}`;
}

function notReady({ id, unready }: BrokerView): string {
  return `Broker ${id} is not ready: ${unready}`;
}

async function waitUntil<T>(
  upgrade: RollingUpgrade,
  waitMs: number,
  check: (brokers: readonly BrokerView[]) => { readonly found: T } | { readonly obstacle: string },
): Promise<T> {
  const deadlineMs = upgrade.nowMs() + waitMs;
  for (;;) {
    const outcome = await upgrade.look().then(check, (error: Error) => ({ obstacle: error.message }));
    if ('found' in outcome) return outcome.found;
    if (upgrade.nowMs() >= deadlineMs) {
      throw new Error(
        `${outcome.obstacle}\nThe upgrade has stopped. Fix the problem, then run the command again to resume`,
      );
    }
    await upgrade.pause();
  }
}
