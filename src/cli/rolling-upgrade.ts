/**
 * Restarts brokers one at a time, each only when the cluster can do without it. Progress is derived from the versions
 * that brokers report, so an interrupted upgrade resumes when it is run again.
 */
import type { BrokerView } from './broker-views.ts';

export interface RollingUpgrade {
  /** The target version; brokers that run it are skipped. If undefined, all restart with whatever is installed. */
  readonly version: string | undefined;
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

/** Resolves with the brokers that it restarted. */
export async function upgradeBrokers(upgrade: RollingUpgrade): Promise<readonly number[]> {
  const restarted: number[] = [];
  for (;;) {
    const waitMs = restarted.length === 0 ? Math.min(FIRST_WAIT_MS, upgrade.waitMs) : upgrade.waitMs;
    const next = await waitUntil(upgrade, waitMs, (brokers) => {
      const broker = nextBroker(brokers, upgrade.version, restarted);
      const obstacle = obstacleTo(brokers, broker?.id);
      return obstacle === undefined ? { found: broker } : { obstacle };
    });
    if (next === undefined) return restarted;
    upgrade.say(`Restarting broker ${next.id}`);
    await upgrade.restart(next);
    const now = await waitUntil(upgrade, upgrade.waitMs, (brokers) => {
      const broker = brokers.find(({ id }) => id === next.id);
      if (broker === undefined) return { obstacle: `Broker ${next.id} is offline` };
      if (broker.session !== undefined && broker.session === next.session) {
        return { obstacle: `Broker ${next.id} was not restarted: the old process is still running` };
      }
      return broker.unready === undefined ? { found: broker } : { obstacle: notReady(broker) };
    });
    if (upgrade.version !== undefined && now.version !== upgrade.version) {
      throw new Error(
        `Broker ${now.id} runs ${now.version ?? 'an older version'} instead of ${upgrade.version} after its restart: install the new version on its host, or pass --all to accept any version`,
      );
    }
    restarted.push(next.id);
    upgrade.say(`Broker ${next.id} is ready${now.version === undefined ? '' : ` with version ${now.version}`}`);
  }
}

/** Brokers that are not ready go first. The controller goes last, so that it fails over only once. */
function nextBroker(
  brokers: readonly BrokerView[],
  version: string | undefined,
  restarted: readonly number[],
): BrokerView | undefined {
  const rank = ({ unready, isController }: BrokerView): number => (unready !== undefined ? 0 : isController ? 2 : 1);
  return brokers
    .filter((broker) => !restarted.includes(broker.id) && (version === undefined || broker.version !== version))
    .sort((some, other) => rank(some) - rank(other))[0];
}

/** Why broker `id` must not be restarted now or, without an id, why the upgrade is not finished. */
export function obstacleTo(brokers: readonly BrokerView[], id: number | undefined): string | undefined {
  const others = brokers.filter((broker) => broker.id !== id);
  const missing = others.find(({ unready }) => unready !== undefined);
  if (missing !== undefined) return notReady(missing);
  // Restarting a broker that is not ready cannot reduce availability.
  if (id === undefined || brokers.some((broker) => broker.id === id && broker.unready !== undefined)) return undefined;
  const worse = others
    .flatMap(({ problems }) => problems)
    .find(({ code, severity }) => WORSE.has(code) && (code !== 'broker-away' || severity !== 'notice'));
  return worse && `${worse.problem}, and restarting broker ${id} would make it worse. ${worse.remedy}`;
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
