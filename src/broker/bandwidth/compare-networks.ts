/** Decides from one round of measurements whether a broker's network is much slower than those of its peers. */
import type { LinkRate } from '../../raft/raft-group.ts';
import type { BrokerId } from '../../std/brands.ts';
import { sumOf } from '../metrics/sum-of.ts';

const SLOWER_FACTOR = 3;
/** A link that is flooded delivers less than the same link when it is measured alone. */
const RECOVERED_FACTOR = 6;

/** What one broker measured. Clients' bytes count too, or a busy network would pass for a slow one. */
export interface NetworkReport {
  readonly broker: BrokerId;
  readonly links: readonly LinkRate[];
  readonly clientBytesInPerSecond: number;
  readonly clientBytesOutPerSecond: number;
}

export interface SlowNetwork {
  readonly bytesPerSecond: number;
  /** Its rate when it last held writes up. */
  readonly fullBytesPerSecond: number;
  readonly faster: readonly BrokerId[];
  /** The rate of the slowest of those. */
  readonly fasterBytesPerSecond: number;
}

/**
 * A network is slow only once a link to or from it is full. Handing the work over empties its links, so from then on it
 * stays slow until it has become much faster, or is no longer much slower than its peers.
 */
export function findSlowNetwork(
  own: NetworkReport,
  others: readonly NetworkReport[],
  before: SlowNetwork | undefined,
): SlowNetwork | undefined {
  const reports = [own, ...others];
  const bytesPerSecond = capacityOf(own, reports);
  const isFull = [...own.links, ...linksTo(own.broker, reports)].some(({ wasFull }) => wasFull);
  const fullBytesPerSecond = isFull ? bytesPerSecond : before?.fullBytesPerSecond;
  if (fullBytesPerSecond === undefined || bytesPerSecond > RECOVERED_FACTOR * fullBytesPerSecond) return undefined;
  const faster = others.filter((other) => capacityOf(other, reports) > SLOWER_FACTOR * bytesPerSecond);
  // No group can do without this broker unless two others are faster.
  if (faster.length < 2) return undefined;
  const fasterBytesPerSecond = Math.min(...faster.map((other) => capacityOf(other, reports)));
  return { bytesPerSecond, fullBytesPerSecond, faster: faster.map(({ broker }) => broker), fasterBytesPerSecond };
}

/** The rate of its slower direction. */
function capacityOf(report: NetworkReport, reports: readonly NetworkReport[]): number {
  const total = (links: readonly LinkRate[]): number => sumOf(links, ({ bytesPerSecond }) => bytesPerSecond);
  return Math.min(
    total(report.links) + report.clientBytesOutPerSecond,
    total(linksTo(report.broker, reports)) + report.clientBytesInPerSecond,
  );
}

function linksTo(broker: BrokerId, reports: readonly NetworkReport[]): LinkRate[] {
  return reports.flatMap(({ links }) => links.filter(({ to }) => to === broker));
}
