/** Faults that leave a connected majority with working disks. Each lasts until the run ends. */
import { brokerId } from '../../../../src/std/brands.ts';
import type { SeededRandom } from '../../../../src/std/seeded-random.ts';
import type { SimulatedTime } from '../../simulated-clock.ts';
import type { SimulatedNetwork } from '../../simulated-network.ts';
import type { SimulatedNode } from '../simulated-node.ts';

const HOUR_MS = 3_600_000;
/** The share of the time in which a starved broker runs. */
const STARVED_SHARE = 0.05;

export interface FaultScene {
  readonly time: SimulatedTime;
  readonly random: SeededRandom;
  readonly network: SimulatedNetwork;
  readonly victim: SimulatedNode;
  /** The first is at the other end of a cut. */
  readonly others: readonly SimulatedNode[];
  /** The mean time of a flush on a slow disk. */
  readonly flushMs: number;
}

interface Timeouts {
  readonly livenessMs: number;
  readonly stallMs: number;
}

const bySilence = ({ livenessMs }: Timeouts): number => livenessMs;
const byStall = ({ stallMs }: Timeouts): number => stallMs;
/** The controller and the gateways hand over after about a second of detour. */
const byDetour = ({ livenessMs }: Timeouts): number => livenessMs + 1_000;
/** A broker compares its delays with those of its peers for about three seconds. */
const byDelays = (): number => 3_000;

export interface HeldFault {
  /** How long the brokers may take to notice it. */
  readonly noticeMs: (timeouts: Timeouts) => number;
  /** The victim stays in the working majority, so a client that asks no other broker must make progress too. */
  readonly victimServes?: true;
  readonly hasSlowFlushes?: true;
  begin(scene: FaultScene): void;
}

export const HELD_FAULTS = {
  slowDisks: {
    noticeMs: () => 0,
    victimServes: true,
    hasSlowFlushes: true,
    begin: ({ victim, others, flushMs }) => slowDown([victim, ...others], flushMs),
  },
  deadAndSlow: {
    noticeMs: bySilence,
    hasSlowFlushes: true,
    begin: ({ victim, others, flushMs, random }) => {
      slowDown(others, flushMs);
      victim.crash(random, false);
    },
  },
  slowBroker: { noticeMs: byDelays, hasSlowFlushes: true, begin: ({ victim, flushMs }) => slowDown([victim], flushMs) },
  hangingDisk: {
    noticeMs: byStall,
    begin: ({ victim, time }) => {
      victim.stalledUntilMs = time.now + HOUR_MS;
    },
  },
  starved: { noticeMs: byDelays, begin: starve },
  isolated: { noticeMs: bySilence, begin: ({ network, victim, others }) => cut(network, [victim], others) },
  deaf: { noticeMs: bySilence, begin: ({ network, victim, others }) => block(network, others, [victim]) },
  mute: { noticeMs: bySilence, begin: ({ network, victim, others }) => block(network, [victim], others) },
  cut: {
    noticeMs: byDetour,
    victimServes: true,
    begin: ({ network, victim, others }) => cut(network, [victim], others.slice(0, 1)),
  },
  oneWayCut: {
    noticeMs: byDetour,
    victimServes: true,
    begin: ({ network, victim, others }) => block(network, [victim], others.slice(0, 1)),
  },
} as const satisfies Record<string, HeldFault>;

export type HeldFaultName = keyof typeof HELD_FAULTS;
export const HELD_FAULT_NAMES = Object.keys(HELD_FAULTS) as readonly HeldFaultName[];

function slowDown(nodes: readonly SimulatedNode[], flushMs: number): void {
  for (const node of nodes) node.slowDiskMs = flushMs;
}

/** Some pauses are shorter than the liveness timeout, and some longer. */
function starve({ time, random, victim }: FaultScene): void {
  const livenessMs = victim.config()['raft.liveness.timeout.ms'];
  const pause = (): void => {
    const periodMs = livenessMs * (0.2 + random.next());
    victim.pause();
    time.after(periodMs * (1 - STARVED_SHARE), () => victim.resume());
    time.after(periodMs, pause);
  };
  pause();
}

function cut(network: SimulatedNetwork, some: readonly SimulatedNode[], others: readonly SimulatedNode[]): void {
  block(network, some, others);
  block(network, others, some);
}

function block(
  network: SimulatedNetwork,
  senders: readonly SimulatedNode[],
  receivers: readonly SimulatedNode[],
): void {
  for (const from of senders) for (const to of receivers) network.block(brokerId(from.brokerId), brokerId(to.brokerId));
}
