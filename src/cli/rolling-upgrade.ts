/** One broker after the other is restarted, each only while all others can do without it. What is done already follows from what brokers say, so an upgrade that was interrupted goes on when it begins again. */
import type { BrokerView } from './broker-views.ts';

export interface RollingUpgrade {
  /** What brokers shall run; those that do are left alone. Undefined: all are restarted, as whatever is installed there. */
  readonly version: string | undefined;
  look(): Promise<readonly BrokerView[]>;
  /** Resolves when the broker was told. */
  restart(broker: BrokerView): Promise<void>;
  say(text: string): void;
  nowMs(): number;
  pause(): Promise<void>;
  /** How long brokers may take to be ready again. */
  readonly waitMs: number;
}

/** What is wrong before anything was restarted rarely goes away by itself. */
const FIRST_WAIT_MS = 15_000;
/** Problems that the restart of another broker makes worse. What they say of themselves is no reason not to restart them. */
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
    upgrade.say(`Broker ${next.id} restarts`);
    await upgrade.restart(next);
    const now = await waitUntil(upgrade, upgrade.waitMs, (brokers) => {
      const broker = brokers.find(({ id }) => id === next.id);
      if (broker === undefined) return { obstacle: `Broker ${next.id} is away` };
      if (broker.session !== undefined && broker.session === next.session) {
        return { obstacle: `Broker ${next.id} was not restarted: it is still the process from before` };
      }
      return broker.unready === undefined ? { found: broker } : { obstacle: notReady(broker) };
    });
    if (upgrade.version !== undefined && now.version !== upgrade.version) {
      throw new Error(
        `Broker ${now.id} runs ${now.version ?? 'an older version'} after its restart, and not ${upgrade.version}: install that there first, or restart all as they are with --all`,
      );
    }
    restarted.push(next.id);
    upgrade.say(`Broker ${next.id} is ready${now.version === undefined ? '' : ` with version ${now.version}`}`);
  }
}

/** First those that are missing anyway; in the end the controller, so that it moves once. */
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

/** Why a broker must not be restarted now. Without one: why the upgrade is not over. */
export function obstacleTo(brokers: readonly BrokerView[], id: number | undefined): string | undefined {
  const others = brokers.filter((broker) => broker.id !== id);
  const missing = others.find(({ unready }) => unready !== undefined);
  if (missing !== undefined) return notReady(missing);
  // A broker that serves nothing takes nothing away.
  if (id === undefined || brokers.some((broker) => broker.id === id && broker.unready !== undefined)) return undefined;
  const worse = others
    .flatMap(({ problems }) => problems)
    .find(({ code, severity }) => WORSE.has(code) && (code !== 'broker-away' || severity !== 'notice'));
  return worse && `${worse.problem}, and the restart of broker ${id} would make it worse. ${worse.remedy}`;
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
        `${outcome.obstacle}\nThe upgrade stops here. Begin it again when that is mended: it goes on where it was`,
      );
    }
    await upgrade.pause();
  }
}
