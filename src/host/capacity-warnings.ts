import { counted } from '../std/counted.ts';

/** Whether a machine has too few cores for `count` brokers. Each broker checks its own share of the memory. */
export function capacityWarnings(count: number, cores: number): string[] {
  if (count <= cores) return [];
  return [
    `Property brokers.per.host=${count} is too high: this machine has ${counted(cores, 'core')}, and brokers that share a core only add overhead`,
  ];
}
