import { counted, listed } from '../format.ts';
import type { GroupTrack } from './group-track.ts';
import { isComplete, POLL_MS, type Poll, UNWATCHED_MS } from './poll.ts';
import { byUrgency, type Problem } from './problem.ts';

const KEPT = 50;

/** Changes between polls, and resolved problems, both newest first. */
export class Journal {
  events: readonly { readonly atMs: number; readonly text: string }[] = [];
  solved: readonly { readonly atMs: number; readonly title: string; readonly seenMs: number }[] = [];
  readonly #open = new Map<
    string,
    { readonly problem: Problem; readonly sinceMs: number; readonly seenAtMs: number }
  >();
  #last: Poll | undefined;

  note(atMs: number, text: string): void {
    // A change made through the console is noted at once, and the next poll would duplicate it.
    if (this.events[0]?.text === text && atMs - this.events[0].atMs < POLL_MS) return;
    this.events = [{ atMs, text }, ...this.events].slice(0, KEPT);
  }

  see(look: Poll, problems: readonly Problem[], groups: ReadonlyMap<string, GroupTrack>): void {
    const { atMs } = look;
    const last = this.#last;
    this.#last = look;
    for (const problem of problems) {
      const known = this.#open.get(problem.key) ?? { problem, sinceMs: atMs };
      // Keep the most severe form of the problem.
      const worst = byUrgency(known.problem, problem) < 0 ? known.problem : problem;
      this.#open.set(problem.key, { problem: worst, sinceMs: known.sinceMs, seenAtMs: atMs });
    }
    // After a gap in polling, the time of a change is unknown.
    const isContinued = last !== undefined && atMs - last.atMs <= UNWATCHED_MS;
    if (isContinued) for (const text of changes(last, look)) this.note(atMs, text);
    // A problem also disappears when it cannot be checked, or when a worse one takes its place.
    if (!isComplete(look)) return;
    const troubled = new Set(problems.filter(({ level }) => level !== 'fine').map(({ group }) => group));
    const keys = new Set(problems.map(({ key }) => key));
    for (const [key, { problem, sinceMs, seenAtMs }] of this.#open) {
      const track = problem.group === undefined ? undefined : groups.get(problem.group);
      if (keys.has(key) || (track !== undefined && (troubled.has(problem.group) || !hasRecovered(track, sinceMs))))
        continue;
      this.#open.delete(key);
      if (!isContinued || problem.level === 'fine') continue;
      this.solved = [{ atMs, title: problem.title, seenMs: seenAtMs - sinceMs }, ...this.solved].slice(0, KEPT);
    }
  }
}

/** A new leader knows none of a queue's failures, so only a success shows that they have ended. */
function hasRecovered(track: GroupTrack, sinceMs: number): boolean {
  if (track.isShareGroup && track.acceptedAtMs < sinceMs) return false;
  return ['keeps-up', 'catches-up', 'limited', 'mirrored'].includes(track.outlook().kind);
}

function* changes(before: Poll, now: Poll): Generator<string> {
  for (const { id, state, status } of now.brokers) {
    const was = before.brokers.find((broker) => broker.id === id);
    const started = status?.load?.startedAtMs;
    const startedBefore = was?.status?.load?.startedAtMs;
    if (was === undefined) yield `Broker ${id} joined the cluster`;
    else if (was.state !== state)
      yield `Broker ${id} ${{ up: 'is back', silent: 'stopped responding', away: 'went offline' }[state]}`;
    else if (started && startedBefore && started !== startedBefore) yield `Broker ${id} restarted`;
  }
  const elected = now.partitions.filter(({ topic, partition, leader }) => {
    const was = before.topics.get(topic)?.partitions[partition];
    return was !== undefined && leader !== undefined && leader !== was.leader;
  });
  if (elected.length > 0) yield counted(elected.length, 'partition has a new leader', 'partitions have new leaders');

  const running = ({ groups }: Poll, isRunning: boolean) =>
    groups.filter((group) => group.isRunning === isRunning).map(({ name }) => name);
  yield* added('Topic', now.topics.keys(), before.topics.keys(), 'created');
  yield* added('Topic', before.topics.keys(), now.topics.keys(), 'deleted');
  yield* added('Group', running(now, true), running(before, true), 'started reading');
  const ran = new Set(running(before, true));
  yield* added(
    'Group',
    running(now, false).filter((name) => ran.has(name)),
    [],
    'stopped reading',
  );
}

function added(noun: string, names: Iterable<string>, others: Iterable<string>, verb: string): string[] {
  const known = new Set(others);
  const fresh = [...names].filter((name) => !known.has(name)).map((name) => `\`${name}\``);
  return fresh.length === 0 ? [] : [`${noun}${fresh.length === 1 ? '' : 's'} ${listed(fresh)} ${verb}`];
}
