import type { ProcessFacts } from '../broker/metrics/metric-sources.ts';
import type { BrokerCore, BrokerModule } from '../broker/module.ts';
import type { AnyHandler } from '../broker/network/dispatch.ts';
import type { ReadKeySet } from '../broker/network/sasl-servers.ts';
import type { KeptSettings } from '../broker/partition/kept/kept-settings.ts';
import type { DescriptorShares } from '../broker/replicas/descriptor-shares.ts';
import type { RaftDriverConfig } from '../raft/driver/raft-driver-config.ts';
import type { PeerNetwork } from '../raft/peer-network.ts';
import type { RaftGroup } from '../raft/raft-group.ts';
import type { StateMachine } from '../raft/state-machine.ts';
import type { Disk } from '../std/disk.ts';
import type { Environment } from '../std/environment.ts';
import type { HttpServer } from '../std/http.ts';
import type { Log } from '../std/log.ts';
import type { Network } from '../std/network.ts';
import type { Thread } from '../std/thread.ts';

export interface WalDirectory {
  readonly disk: Disk;
  /** It is the WAL's usual folder in the data directory, so there is nothing to move. */
  readonly isInDataDirectory: boolean;
}

/** Everything that a broker gets from outside: from Node in server/node, or from the simulation. */
export interface BrokerMachine extends Environment {
  /** `wal.dir`. Without it, the WAL is a folder on `disk`. */
  readonly walDirectory?: WalDirectory | undefined;
  readonly network: Network;
  /** For this broker alone, and not listening yet. */
  readonly peers: PeerNetwork;
  readonly http: HttpServer;
  readonly log: Log;
  /** Runs `answerRecompression`. It is called for recompression, and to validate large compressed batches. */
  readonly recompressionThread: Thread;
  /** Without it, audit lines go to `log`. */
  readonly auditLog?: Log | undefined;
  /** Fetches the public keys of an identity provider. */
  readonly readKeySet?: ReadKeySet;
  /** Without it, only the configuration limits files and connections. */
  readonly descriptors?: DescriptorShares | undefined;
  /** For tests of rolling upgrades: the broker knows no higher feature level. */
  readonly highestFeatureLevel?: number;
  /** Settings that no property has, for brokers in one thread and for the simulation. */
  readonly raftSettings?: Partial<RaftDriverConfig> | undefined;
  readonly keptSettings?: Partial<KeptSettings> | undefined;
  createModules(core: BrokerCore): readonly BrokerModule[];
  /** Lets the simulation see each replica's state machine before it is used. */
  watchStateMachine?(group: RaftGroup, stateMachine: StateMachine): void;
  /** Lets the simulation overwrite each page that returns to a pool. */
  readonly watchReturnedPage?: (page: Uint8Array) => void;
  /** Lets a test cluster watch and fail the requests of clients. */
  wrapHandler?(handler: AnyHandler): AnyHandler;
  /** Why one of the supervisor's brokers is not ready. It is absent without a supervisor. */
  readonly reasonHostNotReady?: (() => Promise<string | undefined>) | undefined;
  processFacts(): Omit<ProcessFacts, 'eventLoopDelayMs'>;
}

export interface ClosableMachine extends BrokerMachine {
  /**
   * Drops timers, sockets and files at once, as kill -9 would. When it resolves, another broker can take the ports and
   * the data directory. Requests to buckets and catalogs that are under way may still arrive.
   */
  close(): Promise<void>;
}
