/**
 * Restores one topic into a running cluster, as a new topic with the old records at their old offsets. After all
 * checks, one metadata change creates it, and the brokers then copy the records on their own.
 */

import type {
  CopiedGroups,
  FoundTopic,
  GroupPositions,
  GroupPositionsPart,
  RestoredSchemas,
  RestoreStatus,
  TopicRestoreRequest,
} from '../../../admin-api/restore.ts';
import type { RestoreTopicChange } from '../../../broker/cluster/changes/restore-topic.ts';
import { originOf, type TopicImage } from '../../../broker/cluster/metadata/metadata-image.ts';
import type { BackupOrigin } from '../../../broker/cluster/metadata/restored-from.ts';
import type { RestoredTopic } from '../../../broker/cluster/metadata/restored-topic.ts';
import { newTopicId } from '../../../broker/cluster/metadata/topic-name.ts';
import type { BrokerConfig } from '../../../broker/config/broker-config.ts';
import { isInBackup } from '../../../broker/config/topic-config.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import {
  CONSUMER_OFFSETS_TOPIC,
  isInternalTopic,
  TRANSACTION_STATE_TOPIC,
} from '../../../kafka-protocol/internal-topics.ts';
import type { Random } from '../../../std/environment.ts';
import { LEVEL } from '../../../std/feature-level.ts';
import { messageOf } from '../../../std/message-of.ts';
import type { PartitionId } from '../../bucket/backup-keys.ts';
import { isConsistent, isIncomplete, type Point, sizeOfRecords } from '../../bucket/point.ts';
import { type FoundPoint, findPointOfTopic } from '../points/restorable-point.ts';
import { checkOrRepairPoint, describeHoles } from './check-or-repair-point.ts';
import { consistentPointBefore } from './consistent-point.ts';
import { diskBytes } from './disk-bytes.ts';
import { executeRestore, importSchemas, RefusedError } from './execute-restore.ts';
import { topicHold } from './hold-names.ts';
import { inheritedConfigs, keptFutureTimestamps } from './inherited-configs.ts';
import { type LeftOutConfig, leftOutConfigs } from './left-out-configs.ts';
import { partOfPoint } from './part-of-point.ts';
import { pointMetadata } from './point-metadata.ts';
import { refuseAmbiguousTopic } from './refuse-ambiguous-topic.ts';
import { originAt, type RestoreParts, refuseNewerPoint, refuseWithoutHold, trimmedAddress } from './restore-parts.ts';
import type { RestoredOffsets } from './restored-offsets.ts';
import { readGroupPositions } from './topic-groups.ts';
import { planTopicSchemas, refuseConflicts, type TopicSchemas } from './topic-schemas.ts';
import { withSchemas } from './with-schemas.ts';

export interface TopicRestoreOptions extends RestoreParts {
  readonly random: Random;
  readonly config: Pick<BrokerConfig, 'fileValues'>;
  readonly offsets: Pick<RestoredOffsets, 'commit'>;
  /** remote.storage.url */
  readonly ownBackup: string | undefined;
  /** Whether this cluster's backup has all of these partitions. True if the cluster has no backup. */
  isBackedUp(partitions: readonly PartitionId[]): boolean;
}

interface Restoring {
  readonly address: string;
  readonly point: Point;
  readonly topic: TopicImage;
  readonly name: string;
  readonly replicationFactor: number;
}

const ANSWER_MS = 5_000;

export class TopicRestore {
  readonly #options: TopicRestoreOptions;

  constructor(options: TopicRestoreOptions) {
    this.#options = options;
  }

  /** A failed check rejects with a user-facing error before anything is created. `isCheck` is a dry run. */
  async restore(request: TopicRestoreRequest, isCheck: boolean): Promise<FoundTopic> {
    try {
      return await this.#start(request, isCheck);
    } catch (error) {
      // An earlier attempt may have taken effect during this one's checks.
      const isCurrent = error instanceof RefusedError && (await this.#options.controller.refresh(ANSWER_MS));
      const begun = isCurrent ? this.#begunBefore(request, request.as ?? request.topic) : undefined;
      if (begun === undefined) throw error;
      return begun;
    }
  }

  async #start(request: TopicRestoreRequest, isCheck: boolean): Promise<FoundTopic> {
    const { controller, access, environment, log, staysInBucket } = this.#options;
    const { image } = controller;
    if (isInternalTopic(request.topic)) {
      throw new Error(
        `Topic ${request.topic} is internal: restore the whole cluster, or restore a topic, which brings its committed offsets`,
      );
    }
    const name = request.as ?? request.topic;
    const begun = this.#begunBefore(request, name);
    if (begun !== undefined) return begun;
    const { address, whole, found, offsets, decisions, topic } = await this.#find(request);
    refuseNewerPoint(found.point, image);
    const replicationFactor = request.replicationFactor ?? topic.partitions[0]!.replicas.length;
    const skipsDamaged = request.skipDamaged === true;
    const { captured, holes: lostSchemas } = await withSchemas(
      whole,
      pointMetadata(found.point.metadata),
      skipsDamaged,
    );
    const configsAdded = [
      ...inheritedConfigs(topic, { captured, own: image }, this.#options.config),
      ...keptFutureTimestamps(topic),
    ];
    const configs = new Map([...topic.configs, ...configsAdded.map(({ name, value }) => [name, value] as const)]);
    const restoring = { address, point: found.point, topic: { ...topic, configs }, name, replicationFactor };
    const { change, leftOut } = await this.#validChange(restoring);
    const { point: needed, holes } = await checkOrRepairPoint(
      { ...found, point: withRowsOf(found.point, decisions) },
      { environment, skipsDamaged, assumesCommitted: request.assumeCommitted, isCheck },
    );
    const point = partOfPoint(needed, topic.topicId);
    const bytes = point.rows.reduce((sum, row) => sum + sizeOfRecords(row), 0);
    await access.checkBrokers(
      found,
      address,
      await diskBytes({ ...found, point }, { replicationFactor, staysInBucket }),
    );
    const decisionsId = captured.topics.get(TRANSACTION_STATE_TOPIC)?.topicId;
    const consistent = await consistentPointBefore(whole, { topicId: topic.topicId, decisionsId });
    const description: FoundTopic = {
      isDone: true,
      topic: name,
      clusterId: point.clusterId,
      point: point.number,
      startedMs: point.startedMs,
      partitions: topic.partitions.length,
      isInBackup: isInBackup(topic),
      behind: point.gaps.length,
      incomplete: point.rows.filter(isIncomplete).length,
      mayTearTransactions: decisions.gaps.length > 0 || (decisions.rows.length > 0 && !isConsistent(point)),
      consistentPoint: consistent && { point: consistent.number, startedMs: consistent.startedMs },
      bytes,
      configsLeftOut: leftOut,
      configsAdded,
      isRetentionPaused: true,
      holes: describeHoles([...lostSchemas, ...holes], captured),
    };
    const planSchemas = (): TopicSchemas =>
      planTopicSchemas({ captured: captured.schemas, own: controller.image.schemas }, topic, name);
    const restoreSchemas = (): Promise<RestoredSchemas> => importSchemas(controller.changes, planSchemas(), isCheck);
    if (!request.skipSchemas) refuseConflicts(planSchemas());
    if (isCheck) return { ...description, schemas: await restoreSchemas() };
    const { topicId } = change.topic;
    const isHeld = await access.hold({ ...found, point: withRowsOf(needed, offsets) }, topicHold(topicId));
    refuseWithoutHold(isHeld, holes);
    try {
      // The schemas come first, because a retry does nothing once the topic exists.
      const schemas = await restoreSchemas();
      const restored = { ...description, schemas, groups: await this.#create(change, request) };
      log.info({ address, ...restored }, 'Restoring a topic from a backup: brokers are copying the records');
      return restored;
    } catch (error) {
      if (error instanceof RefusedError) await access.release(change.source.origin, topicHold(topicId));
      throw error;
    }
  }

  /** Creates the topic, after its groups have got their offsets. */
  async #create(change: RestoreTopicChange, { omitsGroups }: TopicRestoreRequest): Promise<CopiedGroups | undefined> {
    const { controller, offsets } = this.#options;
    const { name, topicId } = change.topic;
    const hasGroups = !omitsGroups && controller.image.featureLevel >= LEVEL.restoredOffsets;
    const groups = hasGroups ? await this.#savedGroups(change) : [];
    const copied = await offsets.commit({ name, topicId }, groups);
    await executeRestore(this.#options, { ...change, validateOnly: false });
    // A concurrent attempt, which now fails, may have replaced the offsets with those of its own topic id.
    await offsets.commit({ name, topicId }, groups).catch(() => undefined);
    return hasGroups ? copied : undefined;
  }

  async #savedGroups({ topic: { topicId }, source }: RestoreTopicChange): Promise<readonly GroupPositions[]> {
    try {
      return (await readGroupPositions(this.#options.openStore, { topicId, source }, 0, Infinity)).groups;
    } catch (error) {
      const advice = 'Try again, choose an older recovery point with --as-of, or restore no offsets with --no-groups';
      throw new RefusedError(`Cannot read the committed offsets: ${messageOf(error)}. ${advice}`);
    }
  }

  async status(topic: string): Promise<RestoreStatus> {
    const { controller, progress } = this.#options;
    const restored = this.#restoredAs(topic);
    const { topicId } = controller.image.topics.get(topic)!;
    const left = restored.isComplete ? [] : [...(await progress.ask(topicId))];
    const isServing = progress.isServing(topicId);
    return {
      isComplete: isServing && left.every(([, { replicas }]) => replicas === 0),
      isServing,
      brokers: left.map(([broker, answer]) => ({ broker, ...answer })),
    };
  }

  /** Returns a page of the topic's committed offsets. `next` comes from the previous page. */
  groups(topic: string, next = 0): Promise<GroupPositionsPart> {
    const source = this.#restoredAs(topic);
    const { image } = this.#options.controller;
    return readGroupPositions(this.#options.openStore, { topicId: image.topics.get(topic)!.topicId, source }, next);
  }

  #restoredAs(name: string): RestoredTopic {
    const { image } = this.#options.controller;
    const restored = image.restoredTopics.get(image.topics.get(name)?.topicId ?? '');
    if (restored === undefined) throw new Error(`There is no restored topic ${name}: it may have been deleted`);
    return restored;
  }

  /**
   * Releases the holds of topics that are fully restored or deleted. It waits until this cluster's own backup has a
   * topic, because until then a cluster restore would need the source again.
   */
  async finish(): Promise<void> {
    const { controller, progress, access, isBackedUp } = this.#options;
    for (const [topicId, { isComplete, origin }] of controller.image.restoredTopics) {
      if (isComplete) continue;
      const topic = controller.image.topicById(topicId);
      const partitions = topic?.partitions ?? [];
      const isNeeded =
        topic !== undefined &&
        isInBackup(topic) &&
        !isBackedUp(partitions.map(({ partition }) => ({ topicId, partition })));
      if (isNeeded || (partitions.length > 0 && !(await progress.isOver(topicId)))) continue;
      if (!this.#isHeldByOthers(origin)) await access.release(origin, topicHold(topicId));
      await controller.changes.execute<'topicRestored'>({ kind: 'topicRestored', topicId }, ANSWER_MS);
    }
  }

  /** A topic restore inherited from the old cluster shares that cluster's hold, which it needs until a take-over. */
  #isHeldByOthers({ timeMs }: BackupOrigin): boolean {
    const { restored, ownership, clusterId } = this.#options.controller.image;
    if (restored === undefined || timeMs >= restored.timeMs) return false;
    return !ownership.takenOver.some(
      (old) => old.clusterId === restored.clusterId && old.owner.clusterId === clusterId,
    );
  }

  /** Recognizes a retry of a restore that is running or finished. */
  #begunBefore(
    { topic, from, clusterId, asOfMs, point: wanted }: TopicRestoreRequest,
    name: string,
  ): FoundTopic | undefined {
    const { image } = this.#options.controller;
    const existing = image.topics.get(name);
    if (existing === undefined) return undefined;
    const restored = image.restoredTopics.get(existing.topicId);
    const isMeant = ({ name: source, origin }: RestoredTopic): boolean =>
      source === topic &&
      origin.address === trimmedAddress(from ?? this.#options.ownBackup ?? origin.address) &&
      (clusterId === undefined || clusterId === origin.clusterId) &&
      (wanted === undefined || wanted === origin.point) &&
      (asOfMs === undefined || origin.pointMs <= asOfMs);
    if (restored === undefined || !isMeant(restored)) {
      throw new Error(
        `Topic ${name} already exists: choose another name with --as, or stop its clients and delete it first`,
      );
    }
    const { clusterId: source, point, pointMs } = restored.origin;
    return {
      isDone: true,
      isRepeat: true,
      topic: name,
      clusterId: source,
      point,
      startedMs: pointMs,
      isRetentionPaused: existing.isRetentionPaused === true,
    };
  }

  /** `found` is the point reduced to the topic, and `offsets` the point reduced to `__consumer_offsets`. */
  async #find({ topic: name, from, clusterId, asOfMs, point: number }: TopicRestoreRequest): Promise<{
    readonly address: string;
    readonly whole: FoundPoint;
    readonly found: FoundPoint;
    readonly offsets: Point;
    /** The point reduced to `__transaction_state`. */
    readonly decisions: Point;
    readonly topic: TopicImage;
  }> {
    const { openStore, ownBackup, controller } = this.#options;
    const address = from ?? ownBackup;
    if (address === undefined) {
      throw new Error('This cluster has no backup (remote.storage.url): give the address of one with --from');
    }
    const { store, prefix } = await openStore(trimmedAddress(address));
    const request = {
      topic: name,
      asOfMs,
      point: number,
      clusterId: clusterId ?? (from ? undefined : controller.image.clusterId),
    };
    const { folder, point } = await findPointOfTopic(store, prefix, request, (metadata) =>
      pointMetadata(metadata).topics.has(name),
    );
    const { topics } = pointMetadata(point.metadata);
    const topic = topics.get(name)!;
    const isChosen = asOfMs !== undefined || number !== undefined;
    if (!isChosen && controller.image.topicById(topic.topicId) === undefined) await refuseAmbiguousTopic(folder, topic);
    return {
      address: trimmedAddress(address),
      whole: { folder, point },
      found: { folder, point: partOfPoint(point, topic.topicId) },
      offsets: partOfPoint(point, topics.get(CONSUMER_OFFSETS_TOPIC)?.topicId),
      decisions: partOfPoint(point, topics.get(TRANSACTION_STATE_TOPIC)?.topicId),
      topic,
    };
  }

  /** An export that this cluster rejects, as when another topic has the table by now, does not hold up the records. */
  async #validChange(
    restoring: Restoring,
    exportRefusal?: string,
  ): Promise<{ readonly change: RestoreTopicChange; readonly leftOut: readonly LeftOutConfig[] }> {
    const { controller, ownBackup } = this.#options;
    const { point, topic, name } = restoring;
    const isReturning = point.clusterId === controller.image.clusterId && name === topic.name;
    const leftOut = leftOutConfigs(topic.configs, { isReturning, hasBucket: ownBackup !== undefined, exportRefusal });
    const change = this.#change(restoring, leftOut);
    try {
      await executeRestore(this.#options, change);
      return { change, leftOut };
    } catch (error) {
      const isConfig = error instanceof RefusedError && error.errorCode === ErrorCode.INVALID_CONFIG;
      if (!isConfig || exportRefusal !== undefined) throw error;
      return this.#validChange(restoring, error.message);
    }
  }

  #change(restoring: Restoring, leftOut: readonly LeftOutConfig[]): RestoreTopicChange {
    const { address, point, topic, name, replicationFactor } = restoring;
    const { topicId, partitions, configs } = topic;
    const origin = originAt(this.#options, address, point);
    const before = originOf(pointMetadata(point.metadata), topicId, partitions[0]!)?.pauseMs ?? 0;
    return {
      kind: 'restoreTopic',
      topic: {
        name,
        topicId: newTopicId(this.#options.random),
        partitionCount: partitions.length,
        replicationFactor,
        assignments: [],
        configs: [...configs]
          .filter(([config]) => !leftOut.some((each) => each.name === config))
          .map(([config, value]) => ({ name: config, value })),
      },
      source: {
        origin,
        topicId,
        name: topic.name,
        partitions: partitions.length,
        pauseMs: before + Math.max(0, origin.timeMs - origin.pointMs),
      },
      validateOnly: true,
    };
  }
}

function withRowsOf(point: Point, { rows, objects }: Point): Point {
  return { ...point, rows: [...point.rows, ...rows], objects: new Map([...point.objects, ...objects]) };
}
