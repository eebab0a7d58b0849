/**
 * Keeps the worker in its share group. The assignment is ignored: each worker fetches from all partitions, so that none
 * waits for a dead member's session to expire, or for the coordinator.
 */
import type { KafkaClient } from '../client/kafka-client.ts';
import { expectNone } from '../client/request-error.ts';
import type { DecodedResponseOf } from '../kafka-protocol/api.ts';
import { ErrorCode } from '../kafka-protocol/error-codes.ts';
import { shareGroupHeartbeatApi } from '../kafka-protocol/messages/share-group-heartbeat.ts';
import type { TimerHandle } from '../std/environment.ts';
import { messageOf } from '../std/message-of.ts';
import { sleep } from '../std/sleep.ts';
import { outageError } from './outage-error.ts';
import { hasCode } from './permissions.ts';

const EPOCH = { join: 0, leave: -1 };
const FORGOTTEN: readonly number[] = [
  ErrorCode.UNKNOWN_MEMBER_ID,
  ErrorCode.FENCED_MEMBER_EPOCH,
  ErrorCode.GROUP_ID_NOT_FOUND,
];
const RETRY_MS = 1000;
const LEAVE_TIMEOUT_MS = 2000;

export interface Member {
  readonly groupId: string;
  readonly memberId: string;
  readonly topic: string;
  /** Tells the application of a problem that the worker outlasts. */
  readonly report: (error: Error) => void;
}

export class Membership {
  hasBeenAssigned = false;
  readonly #client: KafkaClient;
  readonly #member: Member;
  #epoch = EPOCH.join;
  #timer: TimerHandle | undefined;

  constructor(client: KafkaClient, member: Member) {
    this.#client = client;
    this.#member = member;
  }

  /** Killed workers keep their places until their sessions expire, so a full group is worth waiting for that long. */
  async join(sessionMs: number): Promise<void> {
    const { clock, timers, timeoutMs } = this.#client;
    const deadlineMs = clock.monotonicMs() + sessionMs + timeoutMs;
    for (;;) {
      try {
        return await this.#heartbeat();
      } catch (error) {
        if (!hasCode(error, ErrorCode.GROUP_MAX_SIZE_REACHED) || clock.monotonicMs() >= deadlineMs) throw error;
        this.#member.report(new Error(`${messageOf(error)}. The worker waits for a place`));
        await sleep(timers, RETRY_MS);
      }
    }
  }

  async leave(): Promise<void> {
    this.#timer?.cancel();
    this.#epoch = EPOCH.leave;
    await new Promise((resolve) => {
      this.#timer = this.#client.timers.after(LEAVE_TIMEOUT_MS, () => resolve(undefined));
      this.#send().then(resolve, resolve);
    });
  }

  close(): void {
    this.#timer?.cancel();
    this.#epoch = EPOCH.leave;
    this.#client.close();
  }

  /** After one has succeeded, heartbeats go on until the worker leaves. */
  async #heartbeat(): Promise<void> {
    const { errorCode, errorMessage, memberEpoch, heartbeatIntervalMs, assignment } = await this.#send();
    if (this.#epoch === EPOCH.leave) return;
    if (this.#epoch !== EPOCH.join && FORGOTTEN.includes(errorCode)) {
      this.#epoch = EPOCH.join;
      return this.#heartbeat();
    }
    expectNone(`Group ${this.#member.groupId}`, errorCode, errorMessage);
    this.#epoch = memberEpoch;
    this.hasBeenAssigned ||= Boolean(assignment?.topicPartitions.length);
    this.#schedule(heartbeatIntervalMs);
  }

  #schedule(delayMs: number): void {
    this.#timer = this.#client.timers.after(delayMs, () =>
      this.#heartbeat().catch((error: Error) => {
        if (this.#epoch === EPOCH.leave) return;
        this.#schedule(RETRY_MS);
        this.#member.report(outageError(`report to group ${this.#member.groupId}`, error));
      }),
    );
  }

  #send(): Promise<DecodedResponseOf<typeof shareGroupHeartbeatApi>> {
    const { groupId, memberId, topic } = this.#member;
    const body = {
      groupId,
      memberId,
      memberEpoch: this.#epoch,
      subscribedTopicNames: this.#epoch === EPOCH.join ? [topic] : null,
    };
    return this.#client.askCoordinator(groupId, {
      api: shareGroupHeartbeatApi,
      body,
      codeOf: ({ errorCode }) => errorCode,
    });
  }
}
