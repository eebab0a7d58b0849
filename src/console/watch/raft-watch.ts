/**
 * Polls Raft state while the Cluster page is open. Each broker gets one small request per second. Events and partition
 * leaders are fetched when a response shows that something has happened.
 */

import type { CatchUp, ClusterEvent, RaftReport } from '../../admin-api/cluster-event.ts';
import { DOCTOR } from '../../admin-api/doctor.ts';
import { runCommand } from '../../client/admin/run-command.ts';
import type { KafkaClient, Metadata } from '../../client/kafka-client.ts';
import { entryOf } from '../../std/entry-of.ts';
import type { Context } from '../context.ts';
import { LatestAnswer } from './latest-answer.ts';
import { POLL_MS, type Poll } from './poll.ts';

/** The broker whose events are shown. One is enough, because every broker sees the whole cluster. */
export interface Observer {
  readonly broker: number;
  readonly report: RaftReport;
  readonly events: readonly ClusterEvent[];
}

export interface Progress extends CatchUp {
  /** Progress as a fraction of the largest lag seen. */
  readonly share: number;
  readonly leftMs: number | undefined;
}

const REPORT_MS = 800;
const EVENTS_MAX = 10_000;

export class RaftWatch {
  readonly #reports = new Map<number, LatestAnswer<RaftReport>>();
  readonly #observer = new LatestAnswer<Observer>();
  readonly #metadata = new LatestAnswer<Metadata>();
  /** The newest event at the time of the last metadata request. */
  #metadataAsOf: ClusterEvent | undefined;
  #worst = new Map<string, { readonly entriesBehind: number; readonly atMs: number }>();

  async look(context: Context & { readonly look: Poll }) {
    const { client, look } = context;
    // A broker without a status is not Flotilla, or would deny this user.
    const asked = look.brokers.filter(({ status }) => status !== undefined);
    const reports = (await Promise.all(asked.map(({ id }) => this.#reportOf(id, context)))).flat();
    const chosen =
      reports.find(({ broker, report }) => this.#eventsOf(broker, report) !== undefined) ??
      reports.toSorted((a, b) => a.report.log.sinceMs - b.report.log.sinceMs)[0];
    if (chosen !== undefined) await this.#observer.renew(context, 0, () => this.#hear(client, chosen));
    const observer = this.#observer.answer;
    const newest = observer?.events.at(-1);
    await this.#metadata.renew(context, newest === this.#metadataAsOf ? POLL_MS : 0, () => {
      this.#metadataAsOf = newest;
      return client.metadata(null);
    });
    const catchUps = reports.flatMap(({ report }) => report.catchUps);
    return {
      metadata: this.#metadata.answer ?? (await client.metadata(null)),
      observer,
      catchUps: this.#progressOf(catchUps, client.clock.monotonicMs()),
    };
  }

  async #reportOf(broker: number, context: Context): Promise<Omit<Observer, 'events'>[]> {
    const latest = entryOf(this.#reports, broker, () => new LatestAnswer<RaftReport>());
    await latest.renew(context, REPORT_MS, () => runCommand(context.client, DOCTOR.raft, {}, broker));
    return latest.isCurrent ? [{ broker, report: latest.answer! }] : [];
  }

  /** Undefined unless this broker has been the observer since it last started. */
  #eventsOf(broker: number, { log }: RaftReport): readonly ClusterEvent[] | undefined {
    const known = this.#observer.answer;
    const isSame =
      known?.broker === broker && known.report.log.session === log.session && known.report.log.last <= log.last;
    return isSame ? known.events : undefined;
  }

  async #hear(client: KafkaClient, { broker, report }: Omit<Observer, 'events'>): Promise<Observer> {
    let events = this.#eventsOf(broker, report) ?? [];
    for (let after = events.at(-1)?.number ?? 0; after < report.log.last;) {
      const page = await runCommand(client, DOCTOR.events, { after }, broker);
      events = [...events, ...page].slice(-EVENTS_MAX);
      after = page.at(-1)?.number ?? report.log.last;
    }
    return { broker, report, events };
  }

  #progressOf(catchUps: readonly CatchUp[], nowMs: number): Progress[] {
    const before = this.#worst;
    this.#worst = new Map();
    return catchUps.map((catchUp) => {
      const { topic, partition, broker, entriesBehind } = catchUp;
      const key = `${topic} ${partition} ${broker}`;
      const known = before.get(key);
      const worst = known !== undefined && known.entriesBehind > entriesBehind ? known : { entriesBehind, atMs: nowMs };
      this.#worst.set(key, worst);
      const gained = worst.entriesBehind - entriesBehind;
      const leftMs = gained > 0 ? ((nowMs - worst.atMs) * entriesBehind) / gained : undefined;
      return { ...catchUp, share: gained / worst.entriesBehind, leftMs };
    });
  }
}
