/** What each broker reports to `flotilla doctor`, `flotilla upgrade` and the console. */

import { doctorApi } from '../kafka-protocol/command-api.ts';
import type { ClusterEvent, RaftReport } from './cluster-event.ts';
import { as, defineCommand } from './command.ts';
import type { Finding } from './finding.ts';
import { integer, optional } from './options.ts';

const COMMON = { api: doctorApi, at: 'broker', needs: 'describe', options: {} } as const;

export const DOCTOR = {
  status: defineCommand({ ...COMMON, name: 'status', result: as<BrokerStatus>() }),
  problems: defineCommand({ ...COMMON, name: 'problems', result: as<{ readonly problems: readonly Finding[] }>() }),
  raft: defineCommand({ ...COMMON, name: 'raft', result: as<RaftReport>() }),
  events: defineCommand({
    ...COMMON,
    name: 'events',
    options: { after: optional(integer) },
    result: as<readonly ClusterEvent[]>(),
  }),
  tiers: defineCommand({ ...COMMON, name: 'tiers', result: as<readonly TieredTopic[]>() }),
};

/** The body of the HTTP route /status. */
export interface HttpStatus {
  readonly nodeId: number;
  readonly version: string;
  /** The commit of the build, if it is known. */
  readonly commit?: string | undefined;
  /** Counts the starts on this data directory. */
  readonly session: number;
  readonly clusterId: string;
  readonly featureLevel: number;
  readonly controllerId: number | null;
  readonly liveBrokers: readonly number[];
  readonly leaders: number;
  readonly openListeners: readonly string[];
  readonly ready: boolean;
  readonly reason?: string;
  readonly leaderless?: string;
}

export interface BrokerStatus extends HttpStatus {
  readonly brokers: readonly RegisteredBroker[];
  readonly load?: BrokerLoad;
}

export interface RegisteredBroker {
  readonly id: number;
  /** The address of its first listener. */
  readonly host: string;
  readonly port: number;
  /** broker.host, if it has registered one. */
  readonly brokerHost?: string | undefined;
  /** It holds replicas or votes on the metadata, so its absence costs something. */
  readonly isNeeded: boolean;
}

/** Counters in a broker's status, from whose differences a tool computes how busy it is. */
export interface BrokerLoad {
  readonly startedAtMs: number | undefined;
  readonly cpuMs: number;
  /** Flushes of the WAL by their duration; there is one count more than bounds. */
  readonly flushes: { readonly boundsMs: readonly number[]; readonly counts: readonly number[] };
  /** With less free space the broker takes no records. */
  readonly freeBytesMin: number;
}

/** Where the records of a tiered topic are, in the partitions that one broker leads. */
export interface TieredTopic {
  readonly topic: string;
  readonly localBytes: number;
  readonly storedBytes: number;
  /** In closed segments that are not in the object store yet. */
  readonly waitingBytes: number;
}
