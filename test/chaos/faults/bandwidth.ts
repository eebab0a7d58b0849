/** Limits with `tc` what passes the cable between brokers. Clients keep their full speed. */
import { execFileSync } from 'node:child_process';
import { Cable, DEVICE } from './cable.ts';

/** Listening ports have this bit clear, and the ports of dialers have it set. */
const EPHEMERAL_BIT = '0x8000';

/** Pairs of a sender and a receiver that share one queue. */
export type Bottleneck = readonly (readonly [from: number, to: number])[];

function tc(command: string): string {
  return execFileSync('tc', command.split(' '), { encoding: 'utf8' });
}

export function limitBandwidth(bottlenecks: readonly Bottleneck[], megabits: number): void {
  tc(`qdisc add dev ${DEVICE} root handle 1: htb`);
  for (const [at, pairs] of bottlenecks.entries()) {
    const queue = `1:${at + 1}`;
    tc(`class add dev ${DEVICE} parent 1: classid ${queue} htb rate ${megabits}mbit quantum 1500`);
    tc(`qdisc add dev ${DEVICE} parent ${queue} bfifo limit 128k`);
    const filter = `filter add dev ${DEVICE} parent 1: protocol ip prio 1 u32 match ip dst`;
    for (const [from, to] of pairs) {
      tc(`${filter} ${Cable.address(from, to)} match ip dport 0 ${EPHEMERAL_BIT} flowid ${queue}`);
      tc(`${filter} ${Cable.address(to, from)} match ip sport 0 ${EPHEMERAL_BIT} flowid ${queue}`);
    }
  }
}

/** Returns how often packets had to wait. */
export function liftBandwidth(): number {
  const [root] = JSON.parse(tc(`-s -j qdisc show dev ${DEVICE} root`)) as { overlimits: number }[];
  tc(`qdisc del dev ${DEVICE} root`);
  return root!.overlimits;
}
