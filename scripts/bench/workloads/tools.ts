/** Cross-checks both systems with the peer's own performance tools. */
import { type CpuSnapshot, type CpuUsage, usageBetween } from '../machine.ts';
import { runPeerTool, watchPeerTool } from '../peer-system.ts';
import type { Cell, Context, Figure, Outcome, Workload } from '../workload.ts';
import { cpuPerGigabyte, megabytesPerSecond, milliseconds, recordsPerSecond } from './figures.ts';
import { heatLatency } from './latency.ts';

const RECORD_BYTES = 1024;
/** The tool's JVM starts cold and competes with the brokers, so its first seconds do not count. */
const TOOL_HEAT_SECONDS = { short: 5, full: 10 };
const MEASURED_SECONDS = { short: 5, full: 15 };
/** A tool reports every 5 s, if something was acknowledged. */
const REPORT_SECONDS_MAX = 30;
/** The tool is killed long before it has sent this many records. */
const ENDLESS = 1_000_000_000;

interface Produced {
  readonly records: number;
  readonly meanMs: number;
  readonly before: CpuSnapshot;
  readonly after: CpuSnapshot;
}

function scriptOf({ toolScript }: Context): string {
  if (toolScript === undefined) throw new Error("This workload needs the peer's tools: set --kafka or --peer-script");
  return toolScript;
}

/** Runs one of the peer's tools against the cluster. */
export async function measureTool(
  context: Context,
  args: readonly string[],
): Promise<{ output: string; usage: CpuUsage }> {
  const before = context.takeSnapshot();
  const output = await runPeerTool(scriptOf(context), [...args, '--bootstrap-server', context.bootstrap]);
  return { output, usage: usageBetween(before, context.takeSnapshot()) };
}

async function runTools(context: Context, partitions: number, { consumes }: { consumes: boolean }): Promise<Outcome> {
  const { topic } = await context.createTopic(partitions);
  const { produced, total } = await produceForAWhile(context, topic);
  const usage = usageBetween(produced.before, produced.after);
  const figures = [
    recordsPerSecond((produced.records * 1000) / usage.elapsedMs),
    milliseconds('mean, with the wait in the client', produced.meanMs),
    ...cpuPerGigabyte(context, usage, produced.records * RECORD_BYTES).map(named('producing')),
  ];
  if (consumes) figures.push(...(await consumeAll(context, topic, total)));
  return { usage, figures };
}

async function consumeAll(context: Context, topic: string, records: number): Promise<Figure[]> {
  const args = ['consume', '--topic', topic, '--num-records', `${records}`, '--timeout', '60000'];
  const { output, usage } = await measureTool(context, args);
  return [...parseConsumed(output), ...cpuPerGigabyte(context, usage, records * RECORD_BYTES).map(named('consuming'))];
}

/** `produced` covers whole report intervals after the warm-up. `total` counts all acknowledged records. */
export async function produceForAWhile(
  context: Context,
  topic: string,
): Promise<{ produced: Produced; total: number }> {
  const properties = [`bootstrap.servers=${context.bootstrap}`, 'acks=all', 'linger.ms=5', 'batch.size=65536'];
  const size = ['--num-records', `${ENDLESS}`, '--record-size', `${RECORD_BYTES}`];
  const args = ['produce', ...size, '--topic', topic, '--throughput', '-1', '--producer-props', ...properties];
  const heatSeconds = TOOL_HEAT_SECONDS[context.scale];
  const measuredSeconds = MEASURED_SECONDS[context.scale];
  let total = 0;
  let records = 0;
  let latencyMs = 0;
  let before: CpuSnapshot | undefined;
  let after: CpuSnapshot | undefined;
  const startedMs = performance.now();
  await watchPeerTool(scriptOf(context), args, {
    timeoutMs: (heatSeconds + measuredSeconds + 2 * REPORT_SECONDS_MAX) * 1000,
    onLine: (line) => {
      const report = parseReport(line);
      if (report === undefined) return false;
      total += report.records;
      if (before === undefined) {
        // A report is printed as soon as its interval ends.
        if (performance.now() - startedMs >= heatSeconds * 1000) before = context.takeSnapshot();
        return false;
      }
      records += report.records;
      latencyMs += report.records * report.meanMs;
      after = context.takeSnapshot();
      // Intervals are not exactly as long as they should be.
      return after.atMs - before.atMs >= (measuredSeconds - 1) * 1000;
    },
  });
  return { produced: { records, meanMs: latencyMs / records, before: before!, after: after! }, total };
}

/** Parses an interval line. Undefined for summaries and other lines. */
export function parseReport(line: string): { records: number; meanMs: number } | undefined {
  const match =
    /^(\d+) records sent, [\d.]+ records\/sec \([^)]*\), ([\d.]+) ms avg latency, [\d.]+ ms max latency\.$/.exec(
      line.trim(),
    );
  return match === null ? undefined : { records: Number(match[1]), meanMs: Number(match[2]) };
}

/** Small records at a fixed rate, without linger. */
async function runRate(context: Context, rate: number): Promise<Outcome> {
  const { topic } = await context.createTopic(1);
  const heat = rate * TOOL_HEAT_SECONDS[context.scale];
  const count = heat + rate * MEASURED_SECONDS[context.scale];
  const properties = ['acks=all', 'linger.ms=0'];
  const load = ['--num-records', `${count}`, '--record-size', '100', '--throughput', `${rate}`];
  const args = ['--topic', topic, ...load, '--warmup-records', `${heat}`, '--producer-props', ...properties];
  const { output, usage } = await measureTool(context, ['produce', ...args]);
  const { p50Ms, p99Ms } = parseSteadyState(output);
  return { usage, figures: [milliseconds('p50', p50Ms), milliseconds('p99', p99Ms)] };
}

/** The last summary of the producer: that of the records after its warm-up. */
export function parseSteadyState(output: string): { p50Ms: number; p99Ms: number } {
  const last = output.trim().split('\n').at(-1) ?? '';
  const match = / ([\d.]+) ms 50th, .*? ([\d.]+) ms 99th/.exec(last);
  if (match === null) throw new Error(`The producer's last line is not understood: ${last}`);
  return { p50Ms: Number(match[1]), p99Ms: Number(match[2]) };
}

const named =
  (suffix: string) =>
  (figure: Figure): Figure => ({ ...figure, name: `${figure.name}, ${suffix}` });

/** A consumer tool prints a line with names and a line with values, separated by commas. */
export function columnOf(output: string, name: string): number {
  const rows = output.split('\n').map((line) => line.split(',').map((cell) => cell.trim()));
  const header = rows.findIndex((cells) => cells.includes(name));
  const values = rows.slice(header + 1).findLast((cells) => cells.length === rows[header]?.length);
  return Number(values?.[rows[header]!.indexOf(name)]);
}

function parseConsumed(output: string): Figure[] {
  return [
    megabytesPerSecond(columnOf(output, 'MB.sec'), 'consumed, with the start of the group'),
    megabytesPerSecond(columnOf(output, 'fetch.MB.sec'), 'consumed, fetching alone'),
  ];
}

function toolsCell(partitions: number): Cell {
  return {
    id: `tools-${partitions}`,
    label: `${partitions} partition${partitions === 1 ? '' : 's'}`,
    roundsMax: 1,
    run: (context) => runTools(context, partitions, { consumes: true }),
  };
}

export const tools: Workload = {
  name: 'tools',
  about: `Kafka's own producer and consumer tools on both: 1 KB records, acks=all, linger 5 ms, 64 KB batches; ${MEASURED_SECONDS.full} s of the producer after its first ${TOOL_HEAT_SECONDS.full}`,
  everyday: false,
  cells: (scale) => (scale === 'short' ? [12] : [1, 12, 100, 1000]).map(toolsCell),
};

export const javaProducer: Workload = {
  name: 'java-producer',
  about: `kafka-producer-perf-test: 1 KB records, acks=all, linger 5 ms, 64 KB batches; ${MEASURED_SECONDS.full} s after its first ${TOOL_HEAT_SECONDS.full}`,
  everyday: false,
  cells: () =>
    [12, 100].map((partitions) => ({
      id: `java-producer-${partitions}`,
      label: `${partitions} partitions`,
      run: (context) => runTools(context, partitions, { consumes: false }),
    })),
};

export const toolsLatency: Workload = {
  name: 'tools-latency',
  about: "Kafka's own producer tool at a fixed rate: 100 B, 1 partition, linger 0; clusters alone on the machine",
  everyday: false,
  heatAlone: heatLatency,
  cells: () =>
    [200, 2000].map((rate) => ({
      id: `tools-latency-${rate}`,
      label: `100 B at ${rate}/s`,
      run: (context: Context) => runRate(context, rate),
    })),
};
