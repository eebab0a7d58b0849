/** However a member loses touch with the leader, its key is passed on only after its signal has fired. */
import { alterConfigs } from '../../../../src/client/configs.ts';
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { ACKNOWLEDGE_TYPE, shareFetchApi } from '../../../../src/kafka-protocol/messages/share-fetch.ts';
import { QUEUE_GROUP } from '../../cluster/queues/queue-plan.ts';
import { WorkerProcess } from '../../cluster/queues/worker-process.ts';
import { Violation } from '../../raft-oracle.ts';
import { clientOf, expectSame } from '../recovery/recovery-stage.ts';
import { StoryCluster } from '../story-cluster.ts';
import { JOBS, QueueStage, STEP_MS } from './queue-stage.ts';

const ORDERED = { ordersByKey: true };
const LOCK = 'share.record.lock.duration.ms';
/** Longer than any of these scenarios. */
const FOREVER_MS = 600_000;
/** The coordinator expires a silent member long before its lease ends. */
const SHORT_SESSIONS = { 'group.share.session.timeout.ms': '3000', 'group.share.heartbeat.interval.ms': '1000' };

/** Workers with one slot each, whose handlers never end. All jobs have the same key. */
class Rivals {
  readonly stage: QueueStage;
  readonly #runs: { readonly process: WorkerProcess; readonly signal: AbortSignal }[] = [];

  static async form(seed: number): Promise<Rivals> {
    const cluster = new StoryCluster(seed, undefined, SHORT_SESSIONS);
    await cluster.form();
    return new Rivals(await new QueueStage(cluster).open(ORDERED, {}));
  }

  private constructor(stage: QueueStage) {
    this.stage = stage;
  }

  async start(): Promise<WorkerProcess> {
    const { cluster } = this.stage;
    const started = new WorkerProcess(cluster.client.options).start({ topic: JOBS }, ({ signal }, process) => {
      if (this.#runs.some((run) => !run.signal.aborted && run.process.state === 'running'))
        cluster.fail(new Violation('A job starts while a handler of its key runs, and before its signal has fired'));
      this.#runs.push({ process, signal });
      return process.sleep(FOREVER_MS);
    });
    const process = await cluster.step(started);
    await cluster.time.runFor(500);
    return process;
  }

  /** Returns a worker that runs a job, while another one waits for jobs. */
  async startBoth(): Promise<WorkerProcess> {
    const holder = await this.start();
    await this.stage.addJobs({ key: 'a' }, { key: 'a' });
    await this.untilRuns(1);
    await this.start();
    return holder;
  }

  configure(name: string, value: string): Promise<void> {
    const { cluster } = this.stage;
    return cluster.step(alterConfigs(clientOf(cluster), { kind: 'group', name: QUEUE_GROUP }, [{ name, value }]));
  }

  untilRuns(count: number): Promise<void> {
    return this.stage.cluster.until(() => this.#runs.length >= count, 60_000, `There is no run number ${count}`);
  }
}

/** The worker's connections close, and it cannot open new ones. */
export async function keyHeldAfterDisconnect(seed: number): Promise<void> {
  const rivals = await Rivals.form(seed);
  const holder = await rivals.startBoth();
  holder.resetConnections();
  void holder.stall(FOREVER_MS);
  await rivals.untilRuns(2);
}

/** The response to the last renewal takes seconds, and then nothing passes any more. */
export async function keyHeldAfterLateRenewal(seed: number): Promise<void> {
  const rivals = await Rivals.form(seed);
  const holder = await rivals.startBoth();
  holder.inputDelayMs = 8_000;
  await rivals.stage.cluster.time.runFor(6_000);
  void holder.stall(FOREVER_MS);
  await rivals.untilRuns(2);
}

/** The worker has not heard of the shorter lock, and renews its lease before it is cut off. */
export async function keyHeldAfterShorterLock(seed: number): Promise<void> {
  const rivals = await Rivals.form(seed);
  const holder = await rivals.startBoth();
  await rivals.configure(LOCK, '2000');
  await rivals.stage.cluster.time.runFor(6_000);
  void holder.stall(FOREVER_MS);
  await rivals.untilRuns(2);
}

/** The next leader knows only the shorter lock from the group's configs. */
export async function keyHeldByNextLeader(seed: number): Promise<void> {
  const rivals = await Rivals.form(seed);
  const holder = await rivals.startBoth();
  void holder.stall(FOREVER_MS);
  await rivals.configure(LOCK, '2000');
  await rivals.stage.failOver();
  await rivals.untilRuns(2);
}

/** In a group without renewals, the worker claims its lease on a new connection. */
export async function keyHeldAfterClaim(seed: number): Promise<void> {
  const rivals = await Rivals.form(seed);
  await rivals.configure('share.renew.acknowledge.enable', 'false');
  const holder = await rivals.startBoth();
  await rivals.stage.cluster.time.runFor(10_000);
  holder.resetConnections();
  await rivals.untilRuns(2);
}

/** A blocked worker reads its job only after another one has started it. */
export async function jobArrivesAfterLease(seed: number): Promise<void> {
  const rivals = await Rivals.form(seed);
  const { stage } = rivals;
  await rivals.configure(LOCK, '12000');
  const blocked = await rivals.start();
  const unblocked = blocked.block(23_000);
  await stage.addJobs({ key: 'a' });
  await rivals.start();
  await rivals.untilRuns(1);
  await stage.cluster.step(unblocked);
  await stage.cluster.step(stage.cluster.client.sleep(2_000));
}

/** Another kind of client has no signal, and may be working for as long as its lock lasts. */
export async function keyHeldByDisconnectedConsumer(seed: number): Promise<void> {
  const stage = await QueueStage.form(new StoryCluster(seed), { ...ORDERED, lockMs: 6_000 });
  await stage.addJobs({ key: 'a' });
  const member = await stage.newMember();
  await stage.take(member, [0]);
  member.connection.close();
  await stage.takeNothing(await stage.newMember(), 5_000);
  await stage.work([0], 'accept');
}

/** A claim and a release from before an election reach the leader, and would end a lease that they do not mean. */
export async function requestsFromEarlierTerm(seed: number): Promise<void> {
  const rivals = await Rivals.form(seed);
  const { stage } = rivals;
  const { cluster } = stage;
  const claimEpoch = cluster.replicaOf(stage.leader, JOBS)!.currentTerm;
  void (await rivals.startBoth()).stall(FOREVER_MS);
  await cluster.moveLeader(JOBS, cluster.nodes.find((node) => node !== stage.leader)!);
  const { memberId } = cluster.machinesOf(JOBS)[0]!.shares.groups.get(QUEUE_GROUP)!.unfinished.first!.value.details;
  const connection = (await cluster.step(cluster.client.connect(stage.leader.port)))!;
  const release = { firstOffset: 0, lastOffset: 0, acknowledgeTypes: [ACKNOWLEDGE_TYPE.release] };
  const lateParts = [
    { partitionIndex: 0, acknowledgementBatches: [], claimedRecords: [], claimEpoch },
    { partitionIndex: 0, acknowledgementBatches: [release] },
  ];
  const codes = [];
  for (const [shareSessionEpoch, part] of lateParts.entries()) {
    const body = {
      groupId: QUEUE_GROUP,
      memberId,
      shareSessionEpoch,
      maxWaitMs: 0,
      minBytes: 1,
      maxRecords: 0,
      batchSize: 1,
      topics: [{ topicId: stage.source().topicId, partitions: [part] }],
      forgottenTopicsData: [],
      worker: { takesLeases: true, takesSuspect: false },
    };
    const { responses } = await cluster.step(connection.request(shareFetchApi, 2, body, STEP_MS));
    codes.push(responses[0]?.partitions[0]?.acknowledgeErrorCode);
  }
  expectSame('The errors', codes, [ErrorCode.FENCED_LEADER_EPOCH, ErrorCode.NOT_LEADER_OR_FOLLOWER]);
  await rivals.untilRuns(2);
}
