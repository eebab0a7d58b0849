/** A broker failure causes one event per partition. Each such wave of events is summarized in one sentence. */
import type { ClusterEvent } from '../../admin-api/cluster-event.ts';
import { duration, whole } from '../format.ts';

type Wave = [ClusterEvent, ...ClusterEvent[]];

const WAVE_GAP_MS = 2000;
const FLICKER_MS = 1000;
const SENTENCES_MAX = 30;

/** The newest first. */
export function tellEvents(events: readonly ClusterEvent[]): { number: number; atMs: number; text: string }[] {
  const waves: Wave[] = [];
  const newest = new Map<string, Wave>();
  for (const event of withoutFlickers(events)) {
    const key = keyOf(event);
    const wave = newest.get(key);
    if (wave !== undefined && event.timeMs - wave.at(-1)!.timeMs < WAVE_GAP_MS) wave.push(event);
    else {
      waves.push([event]);
      newest.set(key, waves.at(-1)!);
    }
  }
  return waves
    .slice(-SENTENCES_MAX)
    .reverse()
    .map((wave) => ({ number: wave[0].number, atMs: wave[0].timeMs, text: sentenceOf(wave) }));
}

/** During a leadership transfer, the target briefly leaves the old leader's ISR. Those events are dropped. */
function withoutFlickers(events: readonly ClusterEvent[]): Set<ClusterEvent> {
  const kept = new Set(events);
  const falls = new Map<string, ClusterEvent>();
  for (const event of events) {
    if (event.kind !== 'fellBehind' && event.kind !== 'caughtUp') continue;
    const replica = `${event.topic} ${event.partition} ${event.broker}`;
    if (event.kind === 'fellBehind') falls.set(replica, event);
    else if (event.behindMs < FLICKER_MS) for (const each of [event, falls.get(replica) ?? event]) kept.delete(each);
  }
  return kept;
}

function keyOf(event: ClusterEvent): string {
  if (event.kind === 'fellBehind' || event.kind === 'caughtUp') return `${event.kind} ${event.broker}`;
  return event.kind === 'elected' && event.topic !== null ? event.kind : `${event.number}`;
}

function sentenceOf(wave: Wave): string {
  const [first] = wave;
  const broker = `Broker ${first.broker}`;
  switch (first.kind) {
    case 'brokerGone':
      return `${broker} is offline`;
    case 'brokerBack':
      return `${broker} is back after ${duration(first.goneMs)}`;
    case 'fellBehind':
      return `${broker} is out of sync in ${subjectOf(wave)}`;
    case 'caughtUp':
      return `${broker} has caught up in ${subjectOf(wave)}`;
    case 'elected': {
      const longestMs = Math.max(...wave.map((each) => (each.kind === 'elected' ? each.leaderlessMs : 0)));
      const who = wave.every((each) => each.broker === first.broker) ? `${broker} takes` : 'New leaders take';
      const from = wave.every(
        (each) => each.kind === 'elected' && each.previous === first.previous && each.broker !== each.previous,
      );
      const took = longestMs < 1000 ? `${longestMs} ms` : duration(longestMs);
      const after = longestMs === 0 ? '' : `, ${wave.length > 1 ? 'the slowest ' : ''}elected in ${took}`;
      return `${who} over ${subjectOf(wave)}${from ? ` from broker ${first.previous}` : ''}${after}`;
    }
  }
}

function subjectOf(wave: Wave): string {
  const groups = wave.filter((each) => 'topic' in each);
  const names = new Set(
    groups.flatMap(({ topic, partition }) => (topic === null ? [] : `partition ${partition} of \`${topic}\``)),
  );
  const partitions = names.size > 1 ? [`${whole(names.size)} partitions`] : [...names];
  return [...partitions, ...(groups.some(({ topic }) => topic === null) ? ['the metadata'] : [])].join(' and ');
}
