import type { TieredTopic } from '../../admin-api/doctor.ts';
import { entryOf } from '../../std/entry-of.ts';
import { sum } from '../sum.ts';
import { LakeWatch } from '../watch/lake-watch.ts';
import type { ViewContext } from './view.ts';

const NOTHING = { exports: [], tiers: [], hasLake: false, unheard: [] };

export async function lakeView(context: ViewContext) {
  const { isFlotilla, topics, brokers } = context.look;
  const isForbidden =
    isFlotilla && brokers.every(({ status }) => !status) && brokers.some(({ state }) => state === 'up');
  const { exports, tiers, hasLake, unheard } =
    isFlotilla && !isForbidden ? await LakeWatch.of(context).look(context) : NOTHING;
  exports.sort((a, b) => Number(b.state === 'failing') - Number(a.state === 'failing') || (a.topic < b.topic ? -1 : 1));
  const exported = new Set(exports.map(({ topic }) => topic));
  const shares = new Map<string, TieredTopic[]>();
  for (const share of tiers) entryOf(shares, share.topic, () => []).push(share);
  return {
    isFlotilla,
    isForbidden,
    hasLake,
    unheard,
    exportable: hasLake ? [...topics.keys()].filter((topic) => !exported.has(topic)) : [],
    exports: exports.map(({ topic, location, state, problem, lagMs, lagRecords, completeUntilMs, track }) => ({
      topic,
      location,
      state,
      problem,
      lagMs,
      lagRecords,
      completeUntilMs,
      spark: context.history.exportLags.get(topic)?.spark() ?? [],
      rejected: track.rejects && sum(track.rejects.reasons, ({ records }) => records),
      hasMoreRejects: track.rejects?.isComplete === false,
      rejectsError: track.rejectsError,
    })),
    rejects: exports.flatMap(
      ({ topic, track }) => track.rejects?.reasons.map((reason) => ({ topic, ...reason })) ?? [],
    ),
    tiers: [...shares]
      .map(([topic, ofBrokers]) => ({
        topic,
        localBytes: sum(ofBrokers, ({ localBytes }) => localBytes),
        storedBytes: sum(ofBrokers, ({ storedBytes }) => storedBytes),
        waitingBytes: sum(ofBrokers, ({ waitingBytes }) => waitingBytes),
      }))
      .sort((a, b) => b.storedBytes - a.storedBytes || (a.topic < b.topic ? -1 : 1)),
  };
}
