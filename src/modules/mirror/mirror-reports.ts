/** What mirrors have lately reported, joined with what the metadata says. Only memory has the reports. */
import {
  type GroupReport,
  MIRROR_SILENT_MS,
  type MirroredGroup,
  type MirroredTopic,
  type MirrorStatus,
  type TopicReport,
} from '../../admin-api/mirror.ts';
import type { MetadataImage } from '../../broker/cluster/metadata/metadata-image.ts';
import type { Clock } from '../../std/environment.ts';
import { MIRROR_CONFIG, mirrorIn, mirrorStateIn } from '../../std/mirror-configs.ts';

/** For topics and groups that are not mirrored, so that reports cannot fill the memory. */
const REJECTED_MAX = 200;
const UNKNOWN = { lag: null, lagMs: null, total: 0, problem: null };

type Image = Pick<MetadataImage, 'topics' | 'groupConfigs'>;

interface Heard<Report> {
  readonly report: Report;
  readonly atMs: number;
  /** The topic's `mirror.late.offsets` at that time. */
  readonly lateOffsets?: string | undefined;
}

export class MirrorReports {
  readonly #clock: Clock;
  readonly #image: () => Image;
  readonly #topics = new Map<string, Heard<TopicReport>>();
  readonly #groups = new Map<string, Heard<GroupReport>>();

  constructor(clock: Clock, image: () => Image) {
    this.#clock = clock;
    this.#image = image;
  }

  note(topics: readonly TopicReport[], groups: readonly GroupReport[]): void {
    const atMs = this.#clock.monotonicMs();
    for (const { topic, lag, lagMs, total, problem } of topics)
      this.#topics.set(topic, {
        report: { topic, lag, lagMs, total, problem },
        atMs,
        lateOffsets: this.#lateOffsetsOf(topic),
      });
    for (const { group, problem } of groups) this.#groups.set(group, { report: { group, problem }, atMs });
    this.#forgetOthers();
  }

  /** To be called on a broker that is not the controller, which gets no reports. */
  clear(): void {
    this.#topics.clear();
    this.#groups.clear();
  }

  status(): MirrorStatus {
    const { topics, groupConfigs } = this.#image();
    const atMs = this.#clock.monotonicMs();
    for (const [topic, { configs }] of topics)
      if (mirrorIn(configs) && !this.#topics.has(topic))
        this.#topics.set(topic, { report: { topic, ...UNKNOWN }, atMs });
    for (const [group, configs] of groupConfigs)
      if (mirrorStateIn(configs) !== 'none' && !this.#groups.has(group))
        this.#groups.set(group, { report: { group, problem: null }, atMs });
    this.#forgetOthers();
    return {
      topics: [...this.#topics.keys()].sort().map((topic) => this.#topicStatus(this.#topics.get(topic)!)),
      groups: [...this.#groups.keys()].sort().map((group) => this.#groupStatus(this.#groups.get(group)!)),
    };
  }

  #lateOffsetsOf(topic: string): string | undefined {
    return this.#image().topics.get(topic)?.configs.get(MIRROR_CONFIG.lateOffsets);
  }

  #topicStatus({ report, atMs, lateOffsets }: Heard<TopicReport>): MirroredTopic {
    const mirror = mirrorIn(this.#image().topics.get(report.topic)?.configs ?? new Map());
    const state = mirror === undefined ? 'rejected' : mirror.promotedOffsets ? 'promoted' : 'following';
    const silentMs = Math.round(this.#clock.monotonicMs() - atMs);
    // Late records stay missing when the mirror stops.
    const isStillLate =
      state === 'promoted' &&
      Boolean(report.lag) &&
      report.lagMs === null &&
      lateOffsets === this.#lateOffsetsOf(report.topic);
    return {
      ...report,
      ...(silentMs > MIRROR_SILENT_MS && !isStillLate && UNKNOWN),
      state,
      source: mirror?.servers ?? '',
      silentMs,
    };
  }

  #groupStatus({ report: { group, problem }, atMs }: Heard<GroupReport>): MirroredGroup {
    const state = mirrorStateIn(this.#image().groupConfigs.get(group));
    return { group, state: state === 'none' ? 'rejected' : state, problem: this.#isRecent(atMs) ? problem : null };
  }

  #isRecent(atMs: number): boolean {
    return this.#clock.monotonicMs() - atMs <= MIRROR_SILENT_MS;
  }

  #forgetOthers(): void {
    const forget = <Report extends TopicReport | GroupReport>(
      all: Map<string, Heard<Report>>,
      isRejected: (heard: Heard<Report>) => boolean,
    ): void => {
      let count = 0;
      for (const [name, heard] of all) {
        const isNews = heard.report.problem !== null && this.#isRecent(heard.atMs);
        if (isRejected(heard) && !(isNews && ++count <= REJECTED_MAX)) all.delete(name);
      }
    };
    forget(this.#topics, (heard) => this.#topicStatus(heard).state === 'rejected');
    forget(this.#groups, (heard) => this.#groupStatus(heard).state === 'rejected');
  }
}
