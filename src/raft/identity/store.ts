/**
 * A store is a data directory. Its `meta.properties` has its broker id, its cluster and its start counter. Keys have
 * Kafka's names where those exist, and `directory.id` is the store id.
 *
 * The store id is generated once, at formatting. Each start gets a new session number, which is durable before `open`
 * resolves, so no message is ever sent under a number that could be reused.
 */
import type { BrokerId } from '../../std/brands.ts';
import type { Disk } from '../../std/disk.ts';
import type { Random } from '../../std/environment.ts';
import { toHex } from '../../std/hex.ts';
import {
  type ClusterIdentity,
  deriveClusterId,
  formatInitialVoters,
  parseInitialVoters,
  sortVoters,
} from './cluster-identity.ts';
import { IdentityError } from './identity-error.ts';
import { readProperties, writeProperties } from './properties-file.ts';

export const META_FILE = 'meta.properties';
/** An older copy of the file would not help: peers reject a store whose start counter went back. */
const REMEDY = 'Correct that line if you can find it (node.id must match the configuration)';
const FORMAT_VERSION = '1';
const STORE_ID_BYTES = 16;
const INCARNATION_BYTES = 8;
const SESSION_MAX = 2 ** 32 - 1;

const KEY = {
  version: 'version',
  nodeId: 'node.id',
  clusterId: 'cluster.id',
  directoryId: 'directory.id',
  session: 'session',
  initialVoters: 'initial.voters',
  refused: 'refused.reason',
} as const;

/** Files that say nothing about whether the directory holds data of a broker. `broker-N` is another broker's folder. */
const IGNORED = /^\.|^lost\+found$|^lock$|^reserve$|\.lock$|\.tmp$|^broker-\d{4,5}$/;

/** Kafka's formatting creates the first, and its start the others. */
const KAFKA_FILES = ['bootstrap.checkpoint', '__cluster_metadata-0', 'recovery-point-offset-checkpoint'];

/** The folders of a data directory that may be volumes of their own. */
export const MOUNT_POINTS: ReadonlySet<string> = new Set(['wal', 'topics']);

export interface StoredIdentity {
  readonly storeId: string;
  /** The number of the last start. */
  readonly session: number;
  /** It belongs to a cluster. */
  readonly isBound: boolean;
}

export class Store {
  readonly brokerId: BrokerId;
  /** Hex of 16 bytes. */
  readonly storeId: string;
  /** Number of this start; grows with each. */
  readonly session: number;
  /** Hex of 8 random bytes, new for each start. */
  readonly incarnation: string;
  readonly #disk: Disk;
  #cluster: ClusterIdentity | undefined;

  private constructor(
    disk: Disk,
    identity: { brokerId: BrokerId; storeId: string; session: number; incarnation: string },
    cluster: ClusterIdentity | undefined,
  ) {
    this.#disk = disk;
    this.brokerId = identity.brokerId;
    this.storeId = identity.storeId;
    this.session = identity.session;
    this.incarnation = identity.incarnation;
    this.#cluster = cluster;
  }

  /** Throws what {@link open} would throw for this directory, and writes nothing. */
  static async check(disk: Disk, brokerId: BrokerId): Promise<void> {
    await readOwn(disk, brokerId);
  }

  /** Opens or formats the directory and starts a session. Throws an {@link IdentityError} if it must not be used. */
  static async open(disk: Disk, random: Random, brokerId: BrokerId): Promise<Store> {
    const properties = await readOwn(disk, brokerId);
    const identity = {
      brokerId,
      storeId: properties === undefined ? toHex(random.bytes(STORE_ID_BYTES)) : storeIdIn(properties),
      session: properties === undefined ? 1 : sessionIn(properties) + 1,
      incarnation: toHex(random.bytes(INCARNATION_BYTES)),
    };
    if (identity.session > SESSION_MAX) throw new IdentityError(`${META_FILE} has no session numbers left`);
    const store = new Store(disk, identity, properties === undefined ? undefined : clusterIn(properties));
    await store.#write();
    return store;
  }

  /** The cluster that the store belongs to; undefined until it is formed or joined. */
  get cluster(): ClusterIdentity | undefined {
    return this.#cluster;
  }

  /** Binds the store to a cluster, once and for all. Resolves when that is durable. */
  async bind(cluster: ClusterIdentity): Promise<void> {
    if (this.#cluster !== undefined && this.#cluster.clusterId !== cluster.clusterId) {
      throw new IdentityError(
        `The data directory belongs to cluster ${this.#cluster.clusterId} and cannot join cluster ${cluster.clusterId}`,
      );
    }
    this.#cluster = { clusterId: cluster.clusterId, initialVoters: sortVoters(cluster.initialVoters) };
    await this.#write();
  }

  /** Makes all later starts fail with `reason`, because a peer has seen a newer state of this store. */
  async condemn(reason: string): Promise<void> {
    await this.#write(reason);
  }

  async #write(refusedReason?: string): Promise<void> {
    const properties = new Map<string, string>([
      [KEY.version, FORMAT_VERSION],
      [KEY.nodeId, `${this.brokerId}`],
      [KEY.directoryId, Buffer.from(this.storeId, 'hex').toString('base64url')],
      [KEY.session, `${this.session}`],
    ]);
    if (this.#cluster !== undefined) {
      properties.set(KEY.clusterId, this.#cluster.clusterId);
      properties.set(KEY.initialVoters, formatInitialVoters(this.#cluster.initialVoters));
    }
    if (refusedReason !== undefined) properties.set(KEY.refused, refusedReason);
    await writeProperties(this.#disk, META_FILE, properties);
  }
}

/** Undefined if the directory is not formatted. Writes nothing. */
export async function storedIdentity(disk: Pick<Disk, 'sizeOf' | 'openFile'>): Promise<StoredIdentity | undefined> {
  const properties = await readProperties(disk, META_FILE, REMEDY);
  if (properties === undefined) return undefined;
  return { storeId: storeIdIn(properties), session: sessionIn(properties), isBound: properties.has(KEY.clusterId) };
}

export function isIgnored(name: string): boolean {
  return IGNORED.test(name);
}

export function someNames(names: readonly string[]): string {
  return names.slice(0, 5).join(', ') + (names.length > 5 ? ', …' : '');
}

/** Undefined: the directory is empty. */
async function readOwn(disk: Disk, brokerId: BrokerId): Promise<ReadonlyMap<string, string> | undefined> {
  const properties = await readProperties(disk, META_FILE, REMEDY).catch(async (error: unknown) => {
    if (error instanceof IdentityError) await rejectKafkaData(disk);
    throw error;
  });
  if (properties === undefined) await refuseForeignData(disk);
  else refuseOther(properties, brokerId);
  return properties;
}

/** Kafka has a meta.properties too, which would otherwise be reported as corrupt. */
async function rejectKafkaData(disk: Disk): Promise<void> {
  const found = (await disk.list('.')).find((name) => KAFKA_FILES.includes(name));
  if (found === undefined) return;
  throw new IdentityError(
    `The data directory (log.dirs) belongs to Kafka, since it holds ${found}. Flotilla cannot read it, and has changed nothing. Use an empty directory or volume, and copy the topics as docs/migration.md describes`,
  );
}

async function refuseForeignData(disk: Disk): Promise<void> {
  const found: string[] = [];
  for (const name of await disk.list('.')) {
    if (!isIgnored(name) && !(await isEmptyVolume(disk, name))) found.push(name);
  }
  if (found.length === 0) return;
  throw new IdentityError(
    `The data directory (log.dirs) has no ${META_FILE} but holds ${someNames(found)}. The owner of this data is unknown, and formatting would discard it. Restore ${META_FILE}, or correct log.dirs`,
    'replace',
  );
}

/** True for a mounted volume that holds no data. */
async function isEmptyVolume(disk: Disk, name: string): Promise<boolean> {
  return MOUNT_POINTS.has(name) && (await disk.list(name)).every(isIgnored);
}

function refuseOther(properties: ReadonlyMap<string, string>, brokerId: BrokerId): void {
  const version = properties.get(KEY.version);
  if (version !== FORMAT_VERSION) {
    throw new IdentityError(
      `${META_FILE} has version=${version ?? ''}, but this broker reads version ${FORMAT_VERSION}`,
    );
  }
  const nodeId = properties.get(KEY.nodeId);
  if (nodeId !== `${brokerId}`) {
    throw new IdentityError(
      `The broker is configured as node.id=${brokerId}, but the data directory (log.dirs) belongs to node.id=${nodeId ?? ''} (${META_FILE})`,
    );
  }
  const reason = properties.get(KEY.refused);
  if (reason !== undefined) throw new IdentityError(refusedStoreMessage(reason), 'replace');
}

export function refusedStoreMessage(reason: string): string {
  return `The data directory (log.dirs) must not be used: ${reason}`;
}

function storeIdIn(properties: ReadonlyMap<string, string>): string {
  const bytes = Buffer.from(properties.get(KEY.directoryId) ?? '', 'base64url');
  if (bytes.length !== STORE_ID_BYTES) {
    throw new IdentityError(
      `${META_FILE} has ${KEY.directoryId}=${properties.get(KEY.directoryId) ?? ''}, which is not a directory id`,
    );
  }
  return bytes.toString('hex');
}

function sessionIn(properties: ReadonlyMap<string, string>): number {
  const session = Number(properties.get(KEY.session) ?? Number.NaN);
  if (!Number.isSafeInteger(session) || session < 1) {
    throw new IdentityError(
      `${META_FILE} has ${KEY.session}=${properties.get(KEY.session) ?? ''}, which is not a positive integer`,
    );
  }
  return session;
}

function clusterIn(properties: ReadonlyMap<string, string>): ClusterIdentity | undefined {
  const clusterId = properties.get(KEY.clusterId);
  const voters = properties.get(KEY.initialVoters);
  if (clusterId === undefined && voters === undefined) return undefined;
  const initialVoters = parseInitialVoters(voters ?? '');
  if (deriveClusterId(initialVoters) !== clusterId) {
    throw new IdentityError(
      `${META_FILE} has ${KEY.clusterId}=${clusterId ?? ''}, which does not match ${KEY.initialVoters}=${voters ?? ''}`,
    );
  }
  return { clusterId, initialVoters };
}
