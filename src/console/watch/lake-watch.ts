/** Polls exports and tiered topics while the Lake page is open. */

import type { TieredTopic } from '../../admin-api/doctor.ts';
import { DOCTOR } from '../../admin-api/doctor.ts';
import type { Export, RejectsSummary } from '../../admin-api/lake.ts';
import { LAKE } from '../../admin-api/lake.ts';
import { type BrokerExports, exportsOf } from '../../client/admin/lake.ts';
import { runCommand } from '../../client/admin/run-command.ts';
import { entryOf } from '../../std/entry-of.ts';
import type { Context } from '../context.ts';
import { MINUTE_MS } from '../format.ts';
import { sentenceOf } from '../sentence-of.ts';
import type { ClusterWatch } from './cluster-watch.ts';
import { LatestAnswer } from './latest-answer.ts';
import type { Poll } from './poll.ts';

interface BrokerLake extends BrokerExports {
  readonly tiers: readonly TieredTopic[];
}

interface Track {
  rejects?: RejectsSummary;
  rejectsError?: string | undefined;
  /** When the dead-letter records were last counted, and the exporter's own count at that time. */
  counted?: { readonly atMs: number; readonly rejects: number } | undefined;
}

/** Counting reads files from the object store, so it is rare unless there are new dead-letter records. */
const RECOUNT_MS = 10 * MINUTE_MS;
const RECOUNT_CHANGED_MS = 20_000;
const COUNTS_PER_POLL = 20;

const watches = new WeakMap<ClusterWatch, LakeWatch>();

export class LakeWatch {
  readonly #brokers = new Map<number, LatestAnswer<BrokerLake>>();
  readonly #counting = new LatestAnswer<void>();
  readonly #tracks = new Map<string, Track>();

  static of({ watch }: Context): LakeWatch {
    return entryOf(watches, watch, () => new LakeWatch());
  }

  async look(context: Context & { readonly look: Poll }) {
    const { look } = context;
    const brokers = await Promise.all(
      look.brokers.filter(({ state }) => state !== 'away').map(({ id }) => this.#ask(id, context)),
    );
    const answers = brokers.flatMap(({ latest }) => latest.answer ?? []);
    if (answers.length === 0) throw brokers[0]?.latest.error ?? new Error('No broker has reported its exports yet');
    // While an export moves, two brokers may report it.
    const byTopic = new Map(answers.flatMap((answer) => answer.exports).map((each) => [each.topic, each]));
    for (const topic of this.#tracks.keys())
      if (!byTopic.has(topic) && !look.topics.has(topic)) this.#tracks.delete(topic);
    const exports = [...byTopic.values()].map((each) => ({
      ...each,
      track: entryOf(this.#tracks, each.topic, () => ({})),
    }));
    await this.#counting.renew(context, 0, () => countRejects(context, exports));
    return {
      exports,
      tiers: answers.flatMap(({ tiers }) => tiers),
      hasLake: answers.some(({ obstacle }) => obstacle === undefined),
      unheard: brokers.filter(({ latest }) => !latest.isCurrent).map(({ id }) => id),
    };
  }

  recount(topic: string): void {
    const track = this.#tracks.get(topic);
    if (track !== undefined) track.counted = undefined;
  }

  async #ask(id: number, context: Context) {
    const latest = entryOf(this.#brokers, id, () => new LatestAnswer<BrokerLake>());
    await latest.renew(context, 0, async () => ({
      ...(await exportsOf(context.client, id)),
      tiers: await runCommand(context.client, DOCTOR.tiers, {}, id),
    }));
    return { id, latest };
  }
}

/** Starts with the topics whose counts are oldest. */
async function countRejects({ client }: Context, exports: readonly (Export & { track: Track })[]): Promise<void> {
  const atMs = client.clock.monotonicMs();
  const ageOf = ({ counted }: Track): number => (counted === undefined ? Number.MAX_VALUE : atMs - counted.atMs);
  const due = exports
    .filter(({ rejects, track }) => {
      const isSettled = rejects === track.counted?.rejects && track.rejectsError === undefined;
      return ageOf(track) >= (isSettled ? RECOUNT_MS : RECOUNT_CHANGED_MS);
    })
    .sort((a, b) => ageOf(b.track) - ageOf(a.track))
    .slice(0, COUNTS_PER_POLL);
  const patient = client.fork();
  for (const { topic, rejects, track } of due) {
    track.counted = { atMs, rejects };
    try {
      track.rejects = await runCommand(patient, LAKE.rejects, {}, topic);
      track.rejectsError = undefined;
    } catch (error) {
      track.rejectsError = sentenceOf(error as Error);
    }
  }
  patient.close();
}
