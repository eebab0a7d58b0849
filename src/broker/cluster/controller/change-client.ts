/**
 * Sends metadata changes and reads to the controller, which may be this broker, and retries across leader changes.
 *
 * `done` means that the change is in effect. After an unknown outcome, the change is planned again. On timeout, the
 * caller learns whether it may still take effect.
 */

import type { RaftGroups } from '../../../raft/raft-group.ts';
import { type BrokerId, METADATA_GROUP_ID } from '../../../std/brands.ts';
import type { Clock, Timers } from '../../../std/environment.ts';
import { definePeerService, emptyJson, json, type PeerService } from '../../calls/peer-service.ts';
import type { MetadataStateMachine } from '../metadata/metadata-state-machine.ts';
import type { ChangeExecutor } from './change-executor.ts';
import type { ConditionWaiters } from './condition-waiters.ts';
import type {
  ChangeKind,
  ChangeOf,
  ChangeReply,
  ChangeRequest,
  ChangeResults,
  MetadataChange,
} from './metadata-change.ts';

export const CHANGE = definePeerService({
  name: 'metadata.change',
  request: json<ChangeRequest>(),
  response: json<ChangeReply>(),
});
export const READ_INDEX = definePeerService({
  name: 'metadata.readIndex',
  request: emptyJson,
  response: json<{ index: number }>(),
});

const PAUSE_FIRST_MS = 10;
const PAUSE_MAX_MS = 200;
/** Keeps a very short caller timeout from making every outcome unknown. */
const REQUEST_TIMEOUT_MIN_MS = 100;

export type Executed<Kind extends ChangeKind> =
  | {
      readonly kind: 'done';
      readonly index: number;
      readonly result: ChangeResults[Kind];
      /** The client's throttle time. */
      readonly waitMs?: number;
    }
  /** `maybe`: the change may still take effect. `waitMs`: it was not attempted, because the client is throttled. */
  | { readonly kind: 'timedOut'; readonly maybe: boolean; readonly reason: string; readonly waitMs?: number };

export interface ChangeClientOptions {
  readonly brokerId: BrokerId;
  readonly raft: RaftGroups;
  readonly stateMachine: MetadataStateMachine;
  readonly executor: ChangeExecutor;
  /** Checked whenever the image or leaders change. */
  readonly waiters: ConditionWaiters;
  readonly clock: Clock;
  readonly timers: Timers;
}

export class ChangeClient {
  readonly #options: ChangeClientOptions;

  constructor(options: ChangeClientOptions) {
    this.#options = options;
    const { raft, executor } = options;
    CHANGE.serve(raft, (request) => executor.execute(request));
    READ_INDEX.serve(raft, async () => ({ index: (await this.#readHere()) ?? -1 }));
  }

  /** The controller, or undefined during an election. */
  get leader(): BrokerId | undefined {
    const { raft, brokerId } = this.#options;
    const group = raft.get(METADATA_GROUP_ID);
    if (group?.role === 'leader') return brokerId;
    return raft.leaderOf(METADATA_GROUP_ID)?.leader ?? group?.leader;
  }

  async execute<Kind extends ChangeKind>(
    change: ChangeOf<Kind>,
    timeoutMs: number,
    { asker, payer }: Pick<ChangeRequest, 'asker' | 'payer'> = {},
  ): Promise<Executed<Kind>> {
    let maybe = false;
    let reason = 'The cluster has no controller';
    const reply = await this.#untilAnswered(timeoutMs, async (leader, leftMs) => {
      const answer = await this.#ask(leader, {
        change: change as MetadataChange,
        isRepeat: maybe,
        asker,
        payer,
        timeoutMs: leftMs,
      });
      if (answer.kind === 'done') return answer as Extract<ChangeReply<Kind>, { kind: 'done' }>;
      if (answer.kind === 'throttled') {
        const { reason, waitMs } = answer;
        return { kind: 'timedOut' as const, maybe: false, reason, waitMs };
      }
      if (answer.kind === 'unknown') maybe = true;
      reason = answer.reason;
      return undefined;
    });
    return reply ?? { kind: 'timedOut', maybe, reason };
  }

  /** A quorum-confirmed index that covers everything committed before the call. Undefined on timeout. */
  async readIndex(timeoutMs: number): Promise<number | undefined> {
    return this.#untilAnswered(timeoutMs, async (leader, leftMs) => {
      if (leader === this.#options.brokerId) return this.#readHere();
      const answer = await this.#request(leader, READ_INDEX, {}, leftMs);
      return typeof answer === 'string' || answer.index < 0 ? undefined : answer.index;
    });
  }

  async #ask(leader: BrokerId, request: ChangeRequest): Promise<ChangeReply> {
    const { brokerId, executor } = this.#options;
    if (leader === brokerId) return executor.execute(request);
    const answer = await this.#request(leader, CHANGE, request, request.timeoutMs);
    if (typeof answer === 'object') return answer;
    return { kind: 'unknown', reason: `The controller (broker ${leader}) did not respond: ${answer}` };
  }

  /**
   * Returns the response, or an error text. Gives up when the controller changes, because the new one either has the
   * change or it will never commit.
   */
  async #request<Request, Response extends object>(
    leader: BrokerId,
    service: PeerService<Request, Response>,
    request: Request,
    timeoutMs: number,
  ): Promise<Response | string> {
    const { raft, waiters } = this.#options;
    let answer: Response | string | undefined;
    service.call(raft, leader, request, timeoutMs).then(
      (response) => {
        answer = response;
        waiters.check();
      },
      (error: unknown) => {
        answer = String(error);
        waiters.check();
      },
    );
    const isOvertaken = (): boolean => this.leader !== undefined && this.leader !== leader;
    await waiters.until(() => answer !== undefined || isOvertaken(), timeoutMs);
    return answer ?? 'the request timed out';
  }

  /** The applied index after a read barrier, or undefined if this broker is not the controller. */
  #readHere(): Promise<number | undefined> {
    const group = this.#options.raft.get(METADATA_GROUP_ID);
    if (group === undefined || group.role !== 'leader') return Promise.resolve(undefined);
    return new Promise((resolve) => {
      group.readBarrier((confirmed) => resolve(confirmed ? this.#options.stateMachine.image.appliedIndex : undefined));
    });
  }

  /** Retries `attempt` until it returns a value. A new controller ends the backoff. Tries even with no time left. */
  async #untilAnswered<T>(
    timeoutMs: number,
    attempt: (leader: BrokerId, leftMs: number) => Promise<T | undefined>,
  ): Promise<T | undefined> {
    const { clock, waiters } = this.#options;
    const endMs = clock.monotonicMs() + timeoutMs;
    for (let pauseMs = PAUSE_FIRST_MS; ; pauseMs = Math.min(2 * pauseMs, PAUSE_MAX_MS)) {
      const leader = this.leader;
      if (leader !== undefined) {
        const answer = await attempt(leader, Math.max(endMs - clock.monotonicMs(), REQUEST_TIMEOUT_MIN_MS));
        if (answer !== undefined) return answer;
      }
      const leftMs = endMs - clock.monotonicMs();
      if (leftMs <= 0) return undefined;
      await waiters.until(() => this.leader !== undefined && this.leader !== leader, Math.min(pauseMs, leftMs));
    }
  }
}
