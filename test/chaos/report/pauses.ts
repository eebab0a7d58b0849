/** How long each client waited without any progress, and whether a fault allowed that. */
import { type HistoryEvent, pairOperations } from '../history/history.ts';
import { attempted, type Operation, polled } from '../history/operation.ts';
import type { FaultRecord } from '../nemesis/nemesis.ts';
import { type Stall, withoutStalls } from './measure.ts';

export type Activity = 'sends' | 'delivery' | 'kafkajsSends' | 'kafkajsDelivery';

/** The times are nanoseconds since the run began. */
export interface Pause {
  readonly activity: Activity;
  readonly client: string;
  readonly from: number;
  readonly to: number;
}

/** `keys` are the partitions that were written and read until `end`. A pause that is still open then ends there. */
export function findPauses(events: readonly HistoryEvent[], keys: readonly number[], end: number): Pause[] {
  const operations = pairOperations(events);
  const waits = [...sendWaits(operations, keys), ...deliveryWaits(operations, keys)]
    .map((wait) => ({ ...wait, to: Math.min(wait.to, end) }))
    .sort((a, b) => a.to - b.to || a.from - b.from);
  const progressed = new Map<string, number>();
  return waits.flatMap((wait) => {
    const from = Math.max(wait.from, progressed.get(wait.client) ?? 0);
    progressed.set(wait.client, wait.to);
    return from < wait.to ? { ...wait, from } : [];
  });
}

/** A send that fails waits on until a later one of its client is acknowledged. */
function* sendWaits(operations: readonly Operation[], keys: readonly number[]): Generator<Pause> {
  const acknowledged = new Map<string, number>();
  for (const operation of operations.toReversed()) {
    if (operation.f !== 'send' && operation.f !== 'kafkajs-transaction') continue;
    const { invoke, completion, type } = operation;
    const key = operation.f === 'send' ? operation.invoke.value[0]![1] : -1;
    if (invoke.acks === 0 || (invoke.kafkajs === undefined && !keys.includes(key))) continue;
    const client = invoke.kafkajs ? `The kafkajs producer ${invoke.kafkajs}` : `The producers of partition ${key}`;
    const isPlannedAbort = operation.f === 'kafkajs-transaction' && type === 'fail' && completion?.error === undefined;
    if (type === 'ok' || isPlannedAbort) acknowledged.set(client, completion!.time);
    const to = acknowledged.get(client) ?? Number.POSITIVE_INFINITY;
    yield { activity: invoke.kafkajs ? 'kafkajsSends' : 'sends', client, from: invoke.time, to };
  }
}

/** A record waits from its acknowledgement to its first delivery. The final read reveals those that had none. */
function* deliveryWaits(operations: readonly Operation[], keys: readonly number[]): Generator<Pause> {
  const acknowledged = new Map<number, number>();
  for (const operation of operations) {
    if (operation.f !== 'send' || operation.type !== 'ok') continue;
    for (const { value } of attempted(operation)) acknowledged.set(value, operation.completion!.time);
  }
  const polls = operations
    .flatMap((each) => (each.f === 'poll' && each.completion ? each : []))
    .sort((a, b) => a.completion!.time - b.completion!.time);
  for (const isGroup of [false, true]) {
    const awaited = new Map(acknowledged);
    for (const poll of polls.filter(
      ({ invoke, completion }) => completion!.final || isGroup === (invoke.group !== undefined),
    )) {
      for (const { key, records } of polled(poll)) {
        const times = records.flatMap(([, value]) => awaited.get(value) ?? []);
        if (times.length === 0 || !keys.includes(key)) continue;
        for (const [, value] of records) awaited.delete(value);
        yield {
          activity: isGroup ? 'kafkajsDelivery' : 'delivery',
          client: `The ${isGroup ? 'kafkajs consumer' : 'readers'} of partition ${key}`,
          from: times.reduce((a, b) => Math.min(a, b)),
          to: poll.completion!.time,
        };
      }
    }
  }
}

export function longestPausesMs(pauses: readonly Pause[], stalls: readonly Stall[]): Record<Activity, number> {
  const longest = { sends: 0, delivery: 0, kafkajsSends: 0, kafkajsDelivery: 0 };
  for (const { activity, from, to } of pauses)
    longest[activity] = Math.max(longest[activity], Math.round(withoutStalls(from, to, stalls) / 1e6));
  return longest;
}

/** One sentence for each pause whose part within a fault is longer than that fault allows. */
export function checkProgress(
  pauses: readonly Pause[],
  faults: readonly FaultRecord[],
  stalls: readonly Stall[],
  consumerAllowanceMs = 0,
): string[] {
  return faults.flatMap(({ kind, from, to, pauseMsMax = Number.POSITIVE_INFINITY }) =>
    pauses.flatMap((pause) => {
      const ms = Math.round(withoutStalls(Math.max(from, pause.from), Math.min(to, pause.to), stalls) / 1e6);
      const allowedMs = pauseMsMax + (pause.activity === 'kafkajsDelivery' ? consumerAllowanceMs : 0);
      return ms > allowedMs
        ? `${pause.client} made no progress for ${ms} ms during "${kind}", which allows ${allowedMs} ms`
        : [];
    }),
  );
}
