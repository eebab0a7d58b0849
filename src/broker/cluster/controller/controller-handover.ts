/**
 * Hands the controller role to a voter that reaches more brokers. Otherwise a broker that is cut off from only the
 * controller would keep leading partitions and groups with increasingly stale metadata.
 */
import type { RaftGroups } from '../../../raft/raft-group.ts';
import { BackgroundTask } from '../../../std/background-task.ts';
import { type BrokerId, METADATA_GROUP_ID } from '../../../std/brands.ts';
import type { Timers } from '../../../std/environment.ts';
import type { Log } from '../../../std/log.ts';
import { definePeerService, json } from '../../calls/peer-service.ts';
import type { MetadataStateMachine } from '../metadata/metadata-state-machine.ts';

export const REACH = definePeerService({ name: 'metadata.reach', request: json<Brokers>(), response: json<Brokers>() });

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
  /** The last pass's candidate. It must win twice, because a starting broker connects to its peers one by one. */
  #better: BrokerId | undefined;
  /** The last candidate that did not take over, perhaps due to a full disk. It is tried last. */
  #failed: BrokerId | undefined;

  constructor(options: ControllerHandoverOptions) {
    this.#options = options;
    const { raft, timers, fail } = options;
    this.task = new BackgroundTask({ timers, intervalMs: INTERVAL_MS, run: () => this.#run(), fail });
    REACH.serve(raft, async ({ brokers }) => ({ brokers: await this.#reached(brokers) }));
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
        'The controller could not reach all brokers, and handed over to a broker that reaches more',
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
      // It would hand the role back.
      if (raft.isBrokerDegraded(candidate)) continue;
      const theirs = (await this.#ask(candidate, brokers, 2 * TIMEOUT_MS)) ?? [];
      if (theirs.length > own.length && own.every((id) => theirs.includes(id))) return candidate;
    }
    return undefined;
  }

  /** The brokers that respond, which shows that their links work in both directions. */
  async #reached(brokers: readonly BrokerId[]): Promise<BrokerId[]> {
    const { brokerId, raft } = this.#options;
    const live = brokers.filter((id) => id === brokerId || raft.isBrokerLive(id));
    const answers = await Promise.all(live.map((id) => (id === brokerId ? [] : this.#ask(id, [], TIMEOUT_MS))));
    return live.filter((_, at) => answers[at] !== undefined);
  }

  /** Asks `broker` which of `brokers` it reaches. Undefined if it does not respond. */
  #ask(broker: BrokerId, brokers: readonly BrokerId[], timeoutMs: number): Promise<readonly BrokerId[] | undefined> {
    return REACH.call(this.#options.raft, broker, { brokers }, timeoutMs).then(
      (answer) => answer.brokers,
      () => undefined,
    );
  }
}
