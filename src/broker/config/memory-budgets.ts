/** Fits the default budgets to the memory that a broker has, and tells when that is not enough. */
import type { BrokerConfig } from './broker-config.ts';
import { BROKER_PROPERTIES } from './broker-properties.ts';

const MIB = 2 ** 20;
/** What a busy broker uses outside its budgets: Node, the heap, links between brokers, and uncollected buffers. */
const BASE_BYTES = 256 * MIB;
const SUPERVISOR_BYTES = 85e6;
/** From here on, the defaults apply in full. */
const AMPLE_BYTES = 2048 * MIB;

/** The budgets whose defaults shrink, and how far. */
const SMALLEST = {
  'queued.max.request.bytes': 32 * MIB,
  'fetch.max.buffered.bytes': 32 * MIB,
  'raft.max.uncommitted.bytes': 16 * MIB,
  'log.tail.cache.bytes': 16 * MIB,
  'fetch.session.cache.bytes': 16 * MIB,
  'log.cleaner.dedupe.buffer.size': 16 * MIB,
  'remote.fetch.cache.bytes': 24 * MIB,
  'max.group.state.bytes': 32 * MIB,
  'max.producer.states': 100_000,
  'max.job.ids': 250_000,
} as const;

export type BudgetName = keyof typeof SMALLEST;

/** Producers and consumers alone can fill these. */
const TRAFFIC_BUDGETS: readonly BudgetName[] = [
  'queued.max.request.bytes',
  'fetch.max.buffered.bytes',
  'raft.max.uncommitted.bytes',
  'log.tail.cache.bytes',
];

export function isBudget(name: string): name is BudgetName {
  return Object.hasOwn(SMALLEST, name);
}

/** The fraction of the full budgets that the broker can afford. */
export function budgetShare({ memoryBytes = AMPLE_BYTES }: Pick<BrokerConfig, 'memoryBytes'>): number {
  return Math.min(1, Math.max(0, (memoryBytes - BASE_BYTES) / (AMPLE_BYTES - BASE_BYTES)));
}

export function defaultBudget(name: BudgetName, config: BrokerConfig): number {
  const scaled = Math.floor(Number(BROKER_PROPERTIES[name].defaultText) * budgetShare(config));
  const largestRequest = name === 'queued.max.request.bytes' ? config['socket.request.max.bytes'] : 0;
  return Math.max(scaled, SMALLEST[name], largestRequest);
}

/** The brokers of a host share `hostBytes` equally. A budget that the file sets keeps its value. */
export function fitToMemory(config: BrokerConfig, hostBytes: number): BrokerConfig {
  const count = config['brokers.per.host'];
  const fitted = { ...config, memoryBytes: Math.floor((hostBytes - hostBytesFor(0, count)) / count) };
  for (const name of Object.keys(SMALLEST) as BudgetName[]) {
    if (!isSet(name, config)) fitted[name] = defaultBudget(name, fitted);
  }
  return Object.freeze(fitted);
}

export interface MemoryShortage {
  readonly problem: string;
  readonly remedy: string;
}

/** Undefined if the memory suffices. */
export function memoryShortage(config: BrokerConfig): MemoryShortage | undefined {
  const { memoryBytes, 'brokers.per.host': count } = config;
  if (memoryBytes === undefined || neededBytes(config) <= memoryBytes) return undefined;
  // The defaults grow with the limit, so the advice must cover that growth too.
  let enough = config;
  while (neededBytes(enough) > enough.memoryBytes!)
    enough = fitToMemory(config, hostBytesFor(neededBytes(enough) + MIB, count));
  const needed = `${Math.ceil(hostBytesFor(enough.memoryBytes!, count) / 1e6)} MB`;
  const subject =
    count === 1 ? `Broker ${config['node.id']} needs` : `The ${count} brokers of host ${config['broker.host']} need`;
  const names = [...TRAFFIC_BUDGETS, 'socket.request.max.bytes'].filter((name) => isSet(name, config));
  if (count > 1) names.push('brokers.per.host');
  return {
    problem: `${subject} ${needed} of memory under load, but the limit is ${Math.round(hostBytesFor(memoryBytes, count) / 1e6)} MB`,
    remedy: `Raise the limit to ${needed} or more${names.length === 0 ? '' : `, or lower ${names.join(' or ')}`}`,
  };
}

function hostBytesFor(brokerBytes: number, count: number): number {
  return count * brokerBytes + (count > 1 ? SUPERVISOR_BYTES : 0);
}

function neededBytes(config: BrokerConfig): number {
  return TRAFFIC_BUDGETS.reduce((sum, name) => sum + config[name], BASE_BYTES);
}

/** In queued.max.request.bytes, -1 stands for the default. */
function isSet(name: string, { fileValues }: BrokerConfig): boolean {
  return (fileValues.get(name)?.trim() ?? '-1') !== '-1';
}
