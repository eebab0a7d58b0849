import { counted } from '../std/counted.ts';

/** What a broker under load needs, without the page cache. */
const BROKER_MEGABYTES = 350;

export interface HostCapacity {
  readonly cores: number;
  readonly memoryBytes: number;
}

/** Why a machine is too small for `count` brokers. */
export function capacityWarnings(count: number, { cores, memoryBytes }: HostCapacity): string[] {
  if (count === 1) return [];
  const megabytes = Math.floor(memoryBytes / 1e6);
  const reasons = [
    count > cores && `this machine has ${counted(cores, 'core')}, and brokers that share a core only add overhead`,
    count * BROKER_MEGABYTES > megabytes &&
      `the brokers need about ${count * BROKER_MEGABYTES} MB of memory under load, and the limit is ${megabytes} MB`,
  ];
  return reasons.flatMap((reason) => (reason ? [`Property brokers.per.host=${count} is too high: ${reason}`] : []));
}
