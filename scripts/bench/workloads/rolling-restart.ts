/** How long partitions have no owner while the consumers of a KIP-848 group restart one after the other. */
import { homedir } from 'node:os';
import { join } from 'node:path';
import { DrivenMembers, type MemberEvent } from '../../../test/support/clients/driven-members.ts';
import { type Context, type Outcome, sleep, type Workload } from '../workload.ts';
import { milliseconds } from './figures.ts';

/** `npm run verify -- groups` installs it. */
const JAVA_MEMBERS = join(homedir(), '.cache/flotilla-verify/bin/members-java');
const CONSUMERS = 20;
const SHARE = 3;
const POLL_MS = 50;

async function run(context: Context, isStatic: boolean): Promise<Outcome> {
  const { topic } = await context.createTopic(CONSUMERS * SHARE);
  const members = new DrivenMembers(JAVA_MEMBERS, [context.bootstrap]);
  const names = Array.from({ length: CONSUMERS }, (_, at) => `old-${at}`);
  const start = (at: number): void =>
    members.send('join', names[at]!, topic, 'consumer', topic, ...(isStatic ? [`instance-${at}`] : []));
  const until = async (condition: () => boolean): Promise<void> => {
    while (!condition()) {
      context.signal.throwIfAborted();
      if (members.problems.length > 0) throw new Error(members.problems[0]);
      await sleep(POLL_MS);
    }
  };
  const isEven = (): boolean => names.every((name) => members.partitionsOf(name).length === SHARE);
  try {
    for (const at of names.keys()) start(at);
    await until(isEven);
    const [from, startedMs] = [members.events.length, performance.now()];
    for (const [at, old] of names.entries()) {
      members.send('leave', old);
      await until(() => members.left.has(old));
      names[at] = `new-${at}`;
      start(at);
      await until(isEven);
    }
    const pauses = pausesIn(members.events.slice(from));
    const totalMs = pauses.reduce((sum, pauseMs) => sum + pauseMs, 0);
    return {
      figures: [
        milliseconds('without an owner, per partition', totalMs / (CONSUMERS * SHARE)),
        milliseconds('longest pause of a partition', Math.max(...pauses)),
        milliseconds('whole restart', performance.now() - startedMs),
      ],
    };
  } finally {
    members.signal('SIGKILL');
  }
}

/** From each revocation of a partition to its next assignment. */
function pausesIn(events: readonly MemberEvent[]): number[] {
  const revokedAtMs = new Map<string, number>();
  return events.flatMap(({ kind, partitions, atMs }) => {
    if (kind === 'assigned') return partitions.map((partition) => atMs - revokedAtMs.get(partition)!);
    for (const partition of partitions) revokedAtMs.set(partition, atMs);
    return [];
  });
}

export const rollingRestart: Workload = {
  name: 'rolling-restart',
  about: `${CONSUMERS} Java consumers with group.protocol=consumer restart in turn, on ${CONSUMERS * SHARE} partitions`,
  everyday: false,
  cells: () =>
    ['dynamic', 'static'].map((kind) => ({
      id: `rolling-restart-${kind}`,
      label: `${kind} members`,
      limitSeconds: 600,
      run: (context) => run(context, kind === 'static'),
    })),
};
