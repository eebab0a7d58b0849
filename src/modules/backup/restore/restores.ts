/** A broker's part in restores. The controller starts and finishes them, and each broker copies its own records. */

import { RESTORE } from '../../../admin-api/restore.ts';
import { type ServedCommand, serve } from '../../../admin-api/serve.ts';
import { isController } from '../../../broker/cluster/cluster.ts';
import type { BrokerCore } from '../../../broker/module.ts';
import { BackgroundTask } from '../../../std/background-task.ts';
import type { GroupCoordinator } from '../../groups/group-coordinator.ts';
import { BackupAccess } from './backup-access.ts';
import { ClusterRestore } from './cluster-restore.ts';
import { RecordCopies } from './record-copies.ts';
import { RestoreDamage } from './restore-damage.ts';
import type { RestoreParts } from './restore-parts.ts';
import { RestoreProgress } from './restore-progress.ts';
import type { RestoreSource } from './restore-source.ts';
import { RestoredOffsets } from './restored-offsets.ts';
import type { StalledReplicas } from './stalled-replicas.ts';
import { TakeOver } from './take-over.ts';
import { TopicRestore, type TopicRestoreOptions } from './topic-restore.ts';

interface RestoresOptions extends BrokerCore, Pick<TopicRestoreOptions, 'openStore' | 'isBackedUp'> {
  readonly groups: GroupCoordinator;
  readonly source: RestoreSource;
  readonly stalled: StalledReplicas;
}

const FINISH_MS = 1_000;

export class Restores {
  readonly commands: readonly ServedCommand[];
  readonly #options: RestoresOptions;
  readonly #cluster: ClusterRestore;
  readonly #topics: TopicRestore;
  readonly #finishing: BackgroundTask;
  readonly #copies: RecordCopies;

  constructor(options: RestoresOptions) {
    this.#options = options;
    const { openStore, cluster: controller, raft, partitions, config, time, environment, log, fail } = options;
    const { source, stalled } = options;
    const freeBytesMin = config['disk.free.min.bytes'];
    const { random, timers } = environment;
    const access = new BackupAccess({ openStore, controller, raft, environment, log, freeBytesMin });
    this.#copies = new RecordCopies({
      source,
      stalled,
      environment,
      log,
      freeBytesMin,
      replicas: () => partitions.replicas(),
      checkpointAgain: (group) => raft.checkpointAgain(group),
      fail,
    });
    const progress = new RestoreProgress(controller, raft, this.#copies, stalled);
    const parts: RestoreParts = {
      openStore,
      controller,
      time,
      access,
      progress,
      environment,
      log,
      staysInBucket: (topic) => partitions.staysInBucket(topic),
    };
    const damage = new RestoreDamage({ ...parts, raft, source });
    const takeOver = new TakeOver(parts);
    this.#cluster = new ClusterRestore(parts, takeOver);
    this.#topics = new TopicRestore({
      ...parts,
      random,
      config,
      offsets: new RestoredOffsets(options, options.groups),
      ownBackup: config['remote.storage.url'],
      isBackedUp: options.isBackedUp,
    });
    const rules = { isHere: () => this.#isLeader, reportsAllErrors: true };
    this.commands = [
      serve(RESTORE.check, (request) => this.#cluster.restore(request, true), rules),
      serve(RESTORE.start, (request) => this.#cluster.restore(request, false), rules),
      serve(RESTORE.status, () => this.#cluster.status(), rules),
      serve(RESTORE.damage, ({ topic, skipDamaged }) => damage.examine(topic, skipDamaged === true), rules),
      serve(RESTORE.takeOver, ({ insteadOf }) => takeOver.run(insteadOf), rules),
      serve(RESTORE.checkTopic, (request) => this.#topics.restore(request, true), rules),
      serve(RESTORE.startTopic, (request) => this.#topics.restore(request, false), rules),
      serve(RESTORE.topicStatus, ({ topic }) => this.#topics.status(topic), rules),
      serve(RESTORE.topicGroups, ({ topic, next }) => this.#topics.groups(topic, next), rules),
    ];
    this.#finishing = new BackgroundTask({
      timers,
      intervalMs: FINISH_MS,
      run: () => this.#finish(),
      fail: (error) => fail(error),
    });
  }

  /** Must also be called after each metadata change. */
  start(): void {
    const { restored, restoredTopics } = this.#options.cluster.image;
    const isUnderWay =
      restored?.isComplete === false || [...restoredTopics.values()].some(({ isComplete }) => !isComplete);
    for (const task of [this.#finishing, this.#copies]) {
      if (isUnderWay) task.start();
      else task.stop();
    }
  }

  stop(): void {
    this.#copies.stop();
    this.#finishing.stop();
  }

  get #isLeader(): boolean {
    return isController(this.#options.raft);
  }

  async #finish(): Promise<void> {
    if (!this.#isLeader) return;
    try {
      await this.#cluster.finish();
      await this.#topics.finish();
    } catch (error) {
      this.#options.log.warn({ reason: String(error) }, 'Cannot release the hold on a restored backup; retrying');
    }
  }
}
