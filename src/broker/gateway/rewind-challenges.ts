/**
 * A batch with a lower sequence than its producer's latest is either a delayed copy of an old request, or comes from a
 * client whose concurrent sends have rewound its counter. The gateway closes the connection to find out: only a client
 * that still waits for the batch sends that sequence again, on a connection that it opened afterwards.
 */
import type { GroupId } from '../../std/brands.ts';
import { storedBaseSequence, storedProducerEpoch, storedProducerId } from '../partition/log/stored-batch.ts';
import { isSequenceBefore } from '../partition/producers/producer-states.ts';

/** A client whose challenge was evicted is challenged again. */
const CHALLENGES_MAX = 10_000;

export class RewindChallenges {
  /** Oldest first. */
  readonly #challenges = new Map<string, { readonly sequence: number; readonly atMs: number }>();

  challenge(groupId: GroupId, batch: Uint8Array, atMs: number): void {
    const key = keyOf(groupId, batch);
    this.#challenges.delete(key);
    if (this.#challenges.size === CHALLENGES_MAX) this.#challenges.delete(this.#challenges.keys().next().value!);
    this.#challenges.set(key, { sequence: storedBaseSequence(batch, 0), atMs });
  }

  isConfirmed(groupId: GroupId, batch: Uint8Array, connectionOpenedMs: number): boolean {
    const challenge = this.#challenges.size === 0 ? undefined : this.#challenges.get(keyOf(groupId, batch));
    if (challenge === undefined || connectionOpenedMs <= challenge.atMs) return false;
    return !isSequenceBefore(challenge.sequence, storedBaseSequence(batch, 0));
  }
}

function keyOf(groupId: GroupId, batch: Uint8Array): string {
  return `${groupId} ${storedProducerId(batch, 0)} ${storedProducerEpoch(batch, 0)}`;
}
