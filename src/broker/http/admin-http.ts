/**
 * What a broker says about itself over HTTP:
 *
 *     /metrics   Prometheus
 *     /healthz   200: the process lives and its event loop turns
 *     /readyz    200: it serves: metadata known, registered, every group of its own has a leader that counts it as in sync; else 503 and the reason
 *     /status    JSON: {nodeId, version, session, clusterId, featureLevel, leaders, ready, reason, leaderless, openListeners}; session counts the starts of its store
 *     /events    server-sent events: elections, catch-ups, brokers that go and come back
 *     /scrub     JSON: {pass, isRunning, rows}: the last search for damage in partition files, or the one that runs
 *     /scrub/now begins one at full speed; answers when it is complete, as /scrub does. By POST; GET is for scripts only (refuse-http-request.ts)
 */

import type { HttpStatus } from '../../admin-api/doctor.ts';
import type { RaftGroup, RaftGroups } from '../../raft/raft-group.ts';
import { type GroupId, METADATA_GROUP_ID } from '../../std/brands.ts';
import type { HttpReply } from '../../std/http.ts';
import { VERSION } from '../../std/version.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { lostGroups } from '../cluster/is-lost-for-good.ts';
import type { MetadataImage } from '../cluster/metadata-image.ts';
import { whatElects } from '../cluster/what-elects.ts';

export interface Scrubs {
  readonly report: object;
  /** Resolves at the end. */
  scrubNow(): Promise<object>;
}

export interface AdminHttpOptions {
  readonly cluster: Cluster;
  readonly raft: RaftGroups;
  /** How often its store was started. */
  readonly session: number;
  /** False before the start is complete and from the begin of a graceful stop. */
  isServing(): boolean;
  events(lastEventId: string | undefined, closed: AbortSignal): AsyncIterable<string>;
  scrub(): Scrubs | undefined;
  /** Text in Prometheus's exposition format. */
  metrics(): Promise<string>;
  readonly metricsContentType: string;
  /** That other machines reach and that ask nobody who he is. */
  readonly openListeners: readonly string[];
}

export class AdminHttp {
  readonly #options: AdminHttpOptions;

  constructor(options: AdminHttpOptions) {
    this.#options = options;
  }

  async answer(path: string, lastEventId?: string): Promise<HttpReply> {
    switch (path) {
      case '/metrics':
        return { status: 200, contentType: this.#options.metricsContentType, body: await this.#options.metrics() };
      case '/healthz':
        return plain(200, 'ok');
      case '/readyz': {
        const reason = this.reasonNotReady();
        return reason === undefined ? plain(200, 'ready') : plain(503, reason);
      }
      case '/status':
        return json(this.status());
      case '/events': {
        const stream = (closed: AbortSignal) => this.#options.events(lastEventId, closed);
        return { status: 200, contentType: 'text/event-stream', body: ':\n\n', stream };
      }
      case '/scrub':
      case '/scrub/now': {
        const scrub = this.#options.scrub();
        if (scrub === undefined) return plain(503, 'It is starting');
        return json(path === '/scrub/now' ? await scrub.scrubNow() : scrub.report);
      }
      default:
        return plain(404, 'Served are /metrics, /healthz, /readyz, /status, /events and /scrub');
    }
  }

  /** Undefined when this broker serves everything it should. Otherwise what is missing, and after a colon what helps. */
  reasonNotReady(): string | undefined {
    return this.#obstacle()?.reason;
  }

  /** `leaderless` names the group, if the reason is that it has no leader. */
  #obstacle(): { readonly reason: string; readonly leaderless?: string } | undefined {
    const { cluster, raft } = this.#options;
    if (!this.#options.isServing()) return { reason: 'It is starting or stopping' };
    if (!cluster.image.brokers.has(cluster.brokerId)) {
      return {
        reason:
          'It is not registered in the cluster yet: most of the brokers in controller.quorum.voters have to run for that',
      };
    }
    let lost: ReadonlySet<GroupId> | undefined;
    for (const group of raft.all()) {
      const { groupId, membership } = group;
      const isVoter = membership.voters.some((voter) => voter.brokerId === cluster.brokerId);
      if (group.role === 'leader' && group.isReady) continue;
      const what = (): string => groupName(cluster.image, groupId);
      const announced = raft.leaderOf(groupId);
      if (announced === undefined) {
        // This broker serves everything else, and no restart or wait brings that partition back.
        lost ??= lostGroups(cluster.image);
        if (lost.has(groupId)) continue;
        return { reason: `${what()} has no known leader: ${this.#whatElects(group)}`, leaderless: what() };
      }
      if (isVoter && !announced.inSync.includes(cluster.brokerId)) {
        return {
          reason: `${what()} is not caught up here: broker ${announced.leader} sends what is missing, wait for it`,
        };
      }
      // Until it votes it replaces nobody: whoever replaces disks one by one has to wait for it. Metadata has learners for
      // life, unless the vote of this broker's lost store waits for the new one.
      const isLearner = membership.learners.some((learner) => learner.brokerId === cluster.brokerId);
      if (isLearner && (isVoter || groupId !== METADATA_GROUP_ID)) {
        return { reason: `${what()} is still being filled here: wait for it before another broker is stopped` };
      }
    }
    return undefined;
  }

  #whatElects({ membership }: RaftGroup): string {
    const { cluster } = this.#options;
    const live = new Set([cluster.brokerId, ...cluster.liveBrokers()]);
    return whatElects(membership, (broker) => live.has(broker));
  }

  status(): HttpStatus {
    const { cluster, raft, openListeners, session } = this.#options;
    const obstacle = this.#obstacle();
    let leaders = 0;
    for (const { role } of raft.all()) if (role === 'leader') leaders++;
    return {
      nodeId: cluster.brokerId,
      version: VERSION,
      session,
      clusterId: cluster.image.clusterId,
      featureLevel: cluster.image.featureLevel,
      controllerId: cluster.controllerId ?? null,
      liveBrokers: cluster.liveBrokers(),
      leaders,
      openListeners,
      ready: obstacle === undefined,
      ...obstacle,
    };
  }
}

/** As people know it. A partition that metadata does not have is about to be removed. */
function groupName({ topics }: MetadataImage, groupId: GroupId): string {
  if (groupId === METADATA_GROUP_ID) return 'The metadata of the cluster';
  for (const { name, partitions } of topics.values()) {
    const placement = partitions.find((each) => each.groupId === groupId);
    if (placement !== undefined) return `Partition ${placement.partition} of topic ${name}`;
  }
  return `Group ${groupId}, whose topic is not known here,`;
}

function json(content: object): HttpReply {
  return { status: 200, contentType: 'application/json', body: `${JSON.stringify(content)}\n` };
}

function plain(status: number, sentence: string): HttpReply {
  return { status, contentType: 'text/plain', body: `${sentence}\n` };
}
