/**
 * Restores a whole backup into this cluster, which must be empty. After all checks, one metadata change creates
 * everything, and the brokers then copy the records on their own. So the client may disconnect and retry.
 */

import type {
  ClusterRestoreRequest,
  ClusterRestoreStatus,
  FoundCluster,
  PartialPoint,
} from '../../../admin-api/restore.ts';
import type { RestoreClusterChange } from '../../../broker/cluster/changes/restore-cluster.ts';
import type { MetadataState } from '../../../broker/cluster/metadata/metadata-state.ts';
import { encodeMetadataState } from '../../../broker/cluster/metadata/metadata-state-codec.ts';
import { pausedTopics } from '../../../broker/cluster/metadata/paused-retention.ts';
import type { BackupOrigin } from '../../../broker/cluster/metadata/restored-from.ts';
import { loadSecurity, NO_SECURITY, ownUsers } from '../../../broker/cluster/metadata/security-state.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { TRANSACTION_STATE_TOPIC } from '../../../kafka-protocol/internal-topics.ts';
import { assert } from '../../../std/assert.ts';
import { ObjectStoreError } from '../../../std/object-store.ts';
import { finishInTurns } from '../../../std/steps.ts';
import { isConsistent, isIncomplete, type Point, sizeOfRecords } from '../../bucket/point.ts';
import { type FoundPoint, findPoint } from '../points/restorable-point.ts';
import { checkOrRepairPoint, describeHoles } from './check-or-repair-point.ts';
import { diskBytes } from './disk-bytes.ts';
import { executeRestore, RefusedError } from './execute-restore.ts';
import { clusterHold } from './hold-names.ts';
import { findLostSources } from './lost-sources.ts';
import { pointMetadata } from './point-metadata.ts';
import { originAt, type RestoreParts, refuseNewerPoint, refuseWithoutHold, trimmedAddress } from './restore-parts.ts';
import type { TakeOver } from './take-over.ts';
import { withSchemas } from './with-schemas.ts';

const ANSWER_MS = 5_000;

export class ClusterRestore {
  readonly #parts: RestoreParts;
  readonly #takeOver: TakeOver;

  constructor(parts: RestoreParts, takeOver: TakeOver) {
    this.#parts = parts;
    this.#takeOver = takeOver;
  }

  /** A failed check rejects with a user-facing error before anything is created. `isCheck` is a dry run. */
  async restore(request: ClusterRestoreRequest, isCheck: boolean): Promise<FoundCluster> {
    const { controller } = this.#parts;
    const address = trimmedAddress(request.from);
    const isBegun = (): boolean => controller.image.restored?.address === address;
    if (isBegun()) return this.#repeat(request, isCheck);
    try {
      return await this.#start(request, address, isCheck);
    } catch (error) {
      // An earlier attempt may have taken effect during this one's checks.
      const isRepeat = error instanceof RefusedError && (await controller.refresh(ANSWER_MS)) && isBegun();
      if (!isRepeat) throw error;
      return this.#repeat(request, isCheck);
    }
  }

  async #repeat(request: ClusterRestoreRequest, isCheck: boolean): Promise<FoundCluster> {
    const { controller } = this.#parts;
    const restored = controller.image.restored!;
    if (request.point !== undefined && request.point !== restored.point) {
      throw new Error(
        `This cluster was restored from recovery point ${restored.point}. Restoring point ${request.point} needs a new, empty cluster`,
      );
    }
    if (request.takesOver === true && !isCheck) await this.#takeOver.run();
    return {
      isDone: true,
      isRepeat: true,
      isRetentionPaused: pausedTopics(controller.image).length > 0,
      clusterId: restored.clusterId,
      point: restored.point,
      startedMs: restored.pointMs,
    };
  }

  async #start(request: ClusterRestoreRequest, address: string, isCheck: boolean): Promise<FoundCluster> {
    const { openStore, controller, access, environment, log, staysInBucket } = this.#parts;
    const { clusterId } = controller.image;
    const { store, prefix } = await openStore(address);
    const { passedOver, ...found } = await findPoint(
      store,
      prefix,
      { ...request, ownClusterId: clusterId },
      (metadata) => pointMetadata(metadata).topics.has(TRANSACTION_STATE_TOPIC),
    );
    refuseNewerPoint(found.point, controller.image);
    if (request.takesOver === true) await this.#checkOwner(found, address, isCheck);
    const whole = await withSchemas(found, pointMetadata(found.point.metadata), request.skipDamaged === true);
    const { captured, holes: sourceless } = await findLostSources(openStore, found.point, whole.captured);
    // Brokers decode these after they have applied the restore, when it is too late to reject it.
    await finishInTurns(loadSecurity(captured.security), environment.timers);
    const [lost] = sourceless;
    if (lost !== undefined && request.skipDamaged !== true) {
      throw new Error(
        `Recovery point ${found.point.number} lacks topic ${captured.topicById(lost.topicId)!.name}. ${lost.problem}. Choose a later point with --point, or restore the rest with --skip-damaged`,
      );
    }
    const change: RestoreClusterChange = {
      kind: 'restoreCluster',
      origin: originAt(this.#parts, address, found.point),
      // The validation needs no users, ACLs or quotas, which can be most of the metadata.
      metadata: textOf(captured.with({ security: NO_SECURITY })),
      replicationFactor: request.replicationFactor,
      validateOnly: true,
    };
    await executeRestore(this.#parts, change);
    const { point, holes } = await checkOrRepairPoint(found, {
      environment,
      skipsDamaged: request.skipDamaged === true,
      assumesCommitted: request.assumeCommitted,
      isCheck,
    });
    const allHoles = [...whole.holes, ...holes, ...sourceless];
    assert(allHoles.length === 0 || request.skipDamaged === true, 'A restore skips data only with --skip-damaged');
    const needs = { replicationFactor: request.replicationFactor, staysInBucket };
    await access.checkBrokers(found, address, await diskBytes({ ...found, point }, needs));
    const { rows } = point;
    const description: FoundCluster = {
      isDone: true,
      clusterId: point.clusterId,
      point: point.number,
      startedMs: point.startedMs,
      isRetentionPaused: true,
      isEven: isConsistent(point),
      topics: new Set(rows.map(({ topicId }) => topicId)).size,
      partitions: rows.length,
      bytes: rows.reduce((sum, row) => sum + sizeOfRecords(row), 0),
      incomplete: rows.filter(isIncomplete).length,
      passedOver: passedOver && describePartial(passedOver),
      holes: describeHoles(allHoles, captured),
      ownUsers: ownUsers(controller.image.security, captured.security),
    };
    // Another attempt's hold must not be replaced, nor created again after that restore has finished.
    if (this.#isRestoredFrom(change.origin)) return this.#repeat(request, isCheck);
    if (isCheck) return description;
    const hold = clusterHold(clusterId, change.origin);
    refuseWithoutHold(await access.hold({ ...found, point }, hold), holes);
    try {
      await executeRestore(this.#parts, { ...change, metadata: textOf(captured), validateOnly: false });
    } catch (error) {
      // All attempts share the hold. After any other rejection, such as for an offline broker, one may still succeed.
      const isFinal = error instanceof RefusedError && error.errorCode === ErrorCode.INVALID_REQUEST;
      if (isFinal) await this.#releaseUnused(change.origin);
      throw error;
    }
    log.info({ address, ...description }, 'Restoring the cluster from a backup: brokers are copying the records');
    if (request.takesOver === true) await this.#takeOver.run();
    return description;
  }

  async #checkOwner({ folder, point }: FoundPoint, address: string, isCheck: boolean): Promise<void> {
    const { clusterId } = point;
    try {
      await this.#takeOver.check(folder, clusterId);
    } catch (error) {
      // An interrupted earlier attempt may have left a hold that nothing else would release.
      const isFinal = !(error instanceof ObjectStoreError);
      if (isFinal && !isCheck) await this.#releaseUnused({ address, clusterId, point: point.number });
      throw error;
    }
  }

  /** Keeps the hold unless the quorum confirms that no attempt has restored the point. */
  async #releaseUnused(origin: Pick<BackupOrigin, 'address' | 'clusterId' | 'point'>): Promise<void> {
    const { controller, access } = this.#parts;
    if (!(await controller.refresh(ANSWER_MS)) || this.#isRestoredFrom(origin)) return;
    await access.release(origin, clusterHold(controller.image.clusterId, origin));
  }

  #isRestoredFrom({ clusterId, point }: Pick<BackupOrigin, 'clusterId' | 'point'>): boolean {
    const { restored } = this.#parts.controller.image;
    return restored?.clusterId === clusterId && restored.point === point;
  }

  async status(): Promise<ClusterRestoreStatus> {
    const { controller, progress } = this.#parts;
    const { restored } = controller.image;
    if (restored === undefined) return { isBegun: false };
    const { clusterId, point, pointMs, isComplete } = restored;
    const left = isComplete ? [] : [...(await progress.ask())];
    return {
      isBegun: true,
      isComplete,
      isServing: isComplete || progress.isServing(),
      clusterId,
      point,
      startedMs: pointMs,
      brokers: left.map(([broker, answer]) => ({ broker, ...answer })),
    };
  }

  /** Releases the hold and marks the restore complete once every replica has its records. */
  async finish(): Promise<void> {
    const { controller, progress, access } = this.#parts;
    const { restored, clusterId } = controller.image;
    if (restored === undefined || restored.isComplete || !(await progress.isOver())) return;
    await access.release(restored, clusterHold(clusterId, restored));
    await controller.changes.execute<'restoreComplete'>({ kind: 'restoreComplete' }, ANSWER_MS);
  }
}

function textOf(state: MetadataState): string {
  const bytes = encodeMetadataState(state);
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('base64');
}

function describePartial({ number, startedMs, gaps, rows, metadata }: Point): PartialPoint {
  const { topicNames } = pointMetadata(metadata);
  const topicIds = new Set([...gaps, ...rows.filter(isIncomplete)].map(({ topicId }) => topicId));
  return { point: number, startedMs, partialTopics: [...topicIds].map((id) => topicNames.get(id) ?? id) };
}
