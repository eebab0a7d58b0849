/**
 * A broker whose only broken link is the one to the controller goes on leading partitions and groups, with metadata that
 * gets older and older. So the controller hands over to a voter that reaches more brokers than it does.
 */
import type { RaftGroups } from '../../raft/raft-group.ts';
import { BackgroundTask } from '../../std/background-task.ts';
import { type BrokerId, METADATA_GROUP_ID } from '../../std/brands.ts';
import type { Timers } from '../../std/environment.ts';
import type { Log } from '../../std/log.ts';
import { decodeMessage, encodeMessage } from './metadata-change.ts';
import type { MetadataStateMachine } from './metadata-state-machine.ts';

const SERVICE = 'metadata.reach';
const INTERVAL_MS = 5_000;
const TIMEOUT_MS = 2_000;

interface Brokers {
  readonly brokers: readonly BrokerId[];
}

export interface ControllerHandoverOptions {
  readonly brokerId: BrokerId;
  readonly raft: RaftGroups;
  readonly stateMachine: MetadataStateMachine;
  readonly timers: Timers;
  readonly log: Log;
  fail(error: unknown): void;
}

export class ControllerHandover {
  readonly task: BackgroundTask;
  readonly #options: ControllerHandoverOptions;
  /** Found in the last pass. A broker that is just starting reaches its peers one after the other. */
  #better: BrokerId | undefined;
  /** It did not take over, perhaps because its disk is full, so the others are tried first. */
  #failed: BrokerId | undefined;

  constructor(options: ControllerHandoverOptions) {
    this.#options = options;
    const { raft, timers, fail } = options;
    this.task = new BackgroundTask({ timers, intervalMs: INTERVAL_MS, run: () => this.#run(), fail });
    raft.serve(SERVICE, async (_, payload) =>
      encodeMessage({ brokers: await this.#reached(decodeMessage<Brokers>(payload).brokers) }),
    );
  }

  async #run(): Promise<void> {
    const { raft, log } = this.#options;
    const before = this.#better;
    this.#better = await this.#findBetter();
    if (before === undefined || before !== this.#better) return;
    const isDone = await raft.get(METADATA_GROUP_ID)?.transferLeadership(before);
    if (isDone)
      log.warn(
        { broker: before },
        'The controller did not reach all brokers, and handed over to one that reaches more',
      );
    this.#failed = isDone ? undefined : before;
    this.#better = undefined;
  }

  async #findBetter(): Promise<BrokerId | undefined> {
    const { brokerId, raft, stateMachine } = this.#options;
    const group = raft.get(METADATA_GROUP_ID);
    if (group?.isReady !== true) return undefined;
    const voters = group.membership.voters.map((voter) => voter.brokerId).filter((id) => id !== brokerId);
    const candidates = voters.filter((id) => group.inSyncBrokers.includes(id));
    const brokers = [...stateMachine.image.brokers.keys()];
    const isWell =
      candidates.length === voters.length && brokers.every((id) => id === brokerId || raft.isBrokerLive(id));
    if (isWell) return undefined;
    const own = await this.#reached(brokers);
    for (const candidate of candidates.sort((a, b) => Number(a === this.#failed) - Number(b === this.#failed))) {
      const theirs = (await this.#ask(candidate, brokers, 2 * TIMEOUT_MS)) ?? [];
      if (theirs.length > own.length && own.every((id) => theirs.includes(id))) return candidate;
    }
    return undefined;
  }

  /** Those that answer this broker, so that their links work in both directions. */
  async #reached(brokers: readonly BrokerId[]): Promise<BrokerId[]> {
    const { brokerId } = this.#options;
    const answers = await Promise.all(brokers.map((id) => (id === brokerId ? [] : this.#ask(id, [], TIMEOUT_MS))));
    return brokers.filter((_, at) => answers[at] !== undefined);
  }

  /** Which of `brokers` another one reaches; undefined if it does not answer. */
  #ask(broker: BrokerId, brokers: readonly BrokerId[], timeoutMs: number): Promise<readonly BrokerId[] | undefined> {
    return this.#options.raft.request(broker, SERVICE, encodeMessage({ brokers }), timeoutMs).then(
      (answer) => decodeMessage<Brokers>(answer).brokers,
      () => undefined,
    );
  }
}
