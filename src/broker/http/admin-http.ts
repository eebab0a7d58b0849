/** The routes of the HTTP listener, documented in docs/http.md. */

import type { HttpStatus } from '../../admin-api/doctor.ts';
import type { RaftGroup, RaftGroups } from '../../raft/raft-group.ts';
import { type GroupId, METADATA_GROUP_ID } from '../../std/brands.ts';
import type { HttpReply } from '../../std/http.ts';
import { COMMIT, VERSION } from '../../std/version.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { electionAdvice } from '../cluster/membership/election-advice.ts';
import type { MetadataImage } from '../cluster/metadata/metadata-image.ts';
import { lostGroups } from '../cluster/placement/is-lost-for-good.ts';
import { unfilledSuccessor } from '../cluster/placement/unfilled-successor.ts';
import { HTTP_ROUTES } from './http-routes.ts';

export interface Scrubs {
  readonly report: object;
  /** Resolves when the scrub is complete. */
  scrubNow(): Promise<object>;
}

export interface AdminHttpOptions {
  readonly cluster: Cluster;
  readonly raft: RaftGroups;
  readonly storeId: string;
  /** How many times a broker has started on this data directory. */
  readonly session: number;
  /** False during startup and graceful shutdown. */
  isServing(): boolean;
  /** Why the broker waits to register, if it does so on purpose. */
  joinObstacle?(): string | undefined;
  events(lastEventId: string | undefined, closed: AbortSignal): AsyncIterable<string>;
  scrub(): Scrubs | undefined;
  /** Text in Prometheus's exposition format. */
  metrics(): Promise<{ readonly contentType: string; readonly body: string }>;
  /** Listeners that accept remote clients without authentication. */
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
        return { status: 200, ...(await this.#options.metrics()) };
      case '/healthz':
        return plain(200, 'ok');
      case '/readyz':
        return readinessReply(this.reasonNotReady());
      case '/status':
        return json(this.status());
      case '/events': {
        const stream = (closed: AbortSignal) => this.#options.events(lastEventId, closed);
        return { status: 200, contentType: 'text/event-stream', body: ':\n\n', stream };
      }
      case '/scrub':
      case '/scrub/now': {
        const scrub = this.#options.scrub();
        if (scrub === undefined) return plain(503, 'The broker is starting');
        return json(path === '/scrub/now' ? await scrub.scrubNow() : scrub.report);
      }
      default:
        return plain(
          404,
          `Not found. This port serves only ${[...HTTP_ROUTES.keys()].join(', ')}. For topics and records, use a Kafka client or the flotilla command`,
        );
    }
  }

  /** Undefined if the broker is ready. Otherwise the problem and, after a colon, the fix. */
  reasonNotReady(): string | undefined {
    return this.#obstacle()?.reason;
  }

  /** `leaderless` names the group, if the reason is that it has no leader. */
  #obstacle(): { readonly reason: string; readonly leaderless?: string } | undefined {
    const { cluster, raft } = this.#options;
    if (!this.#options.isServing()) return { reason: 'It is starting or stopping' };
    // The registration of a lost data directory does not count.
    if (cluster.image.brokers.get(cluster.brokerId)?.storeId !== this.#options.storeId) {
      return {
        reason:
          this.#options.joinObstacle?.() ??
          'It is not registered in the cluster yet: a majority of the brokers in controller.quorum.voters must be running',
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
        // A partition that has lost its majority does not block readiness: no restart or wait brings it back.
        lost ??= lostGroups(cluster.image);
        if (lost.has(groupId)) continue;
        return { reason: `${what()} has no known leader: ${this.#electionAdvice(group)}`, leaderless: what() };
      }
      if (isVoter && !announced.inSync.includes(cluster.brokerId)) {
        return {
          reason: `${what()} is not caught up here: wait while it replicates from broker ${announced.leader}`,
        };
      }
      // A learner adds no redundancy, so a rolling disk replacement must wait for it. Metadata learners can be permanent.
      const isLearner = membership.learners.some((learner) => learner.brokerId === cluster.brokerId);
      if (isLearner && groupId !== METADATA_GROUP_ID) return this.#stillReplicating(groupId);
    }
    const unfilled = unfilledSuccessor(cluster, raft);
    if (unfilled !== undefined) return this.#stillReplicating(unfilled);
    return cluster.hasCaughtUp ? undefined : { reason: 'It is still learning the metadata and the leaders: wait' };
  }

  #stillReplicating(groupId: GroupId): { readonly reason: string } {
    const name = groupName(this.#options.cluster.image, groupId);
    return { reason: `${name} is still being replicated to this broker: wait before stopping another broker` };
  }

  #electionAdvice({ membership }: RaftGroup): string {
    const { cluster } = this.#options;
    const live = new Set([cluster.brokerId, ...cluster.liveBrokers()]);
    return electionAdvice(membership, (broker) => live.has(broker), cluster.image.retiredStores);
  }

  status(): HttpStatus {
    const { cluster, raft, openListeners, session } = this.#options;
    const obstacle = this.#obstacle();
    let leaders = 0;
    for (const { role } of raft.all()) if (role === 'leader') leaders++;
    return {
      nodeId: cluster.brokerId,
      version: VERSION,
      commit: COMMIT,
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

/** A readable name. A group that is missing from the metadata is about to be removed. */
export function groupName({ topics }: MetadataImage, groupId: GroupId): string {
  if (groupId === METADATA_GROUP_ID) return 'The cluster metadata';
  for (const { name, partitions } of topics.values()) {
    const placement = partitions.find((each) => each.groupId === groupId);
    if (placement !== undefined) return `Partition ${placement.partition} of topic ${name}`;
  }
  return `Group ${groupId}, whose topic is not known here,`;
}

export function readinessReply(reason: string | undefined): HttpReply {
  return reason === undefined ? plain(200, 'ready') : plain(503, reason);
}

function json(content: object): HttpReply {
  return { status: 200, contentType: 'application/json', body: `${JSON.stringify(content)}\n` };
}

function plain(status: number, sentence: string): HttpReply {
  return { status, contentType: 'text/plain', body: `${sentence}\n` };
}
