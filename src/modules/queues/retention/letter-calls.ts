/** What the leader of a dead-letter topic asks of the partitions that its letters came from. */
import { definePeerService, emptyJson, json } from '../../../broker/calls/peer-service.ts';
import { confirmed } from '../../../broker/handlers/partition-access.ts';
import type { NamedLetter } from '../../../kafka-protocol/jobs-api.ts';
import type { RaftGroups } from '../../../raft/raft-group.ts';
import { LEVEL } from '../../../std/feature-level.ts';
import type { LedShares } from '../led-shares.ts';
import { changeShare } from '../start-share.ts';

export interface LetterSource {
  readonly groupId: string;
  readonly topicId: string;
  readonly partition: number;
}

/** The response has the positions of the needed letters, or nothing if the broker does not lead the partition. */
export const NEEDED_LETTERS = definePeerService({
  name: 'shares.neededLetters',
  since: LEVEL.keptJobs,
  request: json<LetterSource & { readonly letters: readonly NamedLetter[] }>(),
  response: json<{ readonly needed?: readonly number[] }>(),
});

export const LOST_LETTERS = definePeerService({
  name: 'shares.lostLetters',
  since: LEVEL.keptJobs,
  request: json<LetterSource & { readonly count: number }>(),
  response: emptyJson,
});

export function serveLetterCalls(raft: Pick<RaftGroups, 'serve'>, shares: LedShares, stampMs: () => number): void {
  NEEDED_LETTERS.serve(raft, async ({ letters, ...source }) => {
    const log = shares.partitionOf(source);
    if (typeof log === 'number' || !(await confirmed(log))) return {};
    const state = log.shares.get(source.groupId);
    // Other clients read their letters with a consumer group, and never mark them.
    if (!state?.traits.hasWorkers) return { needed: [] };
    return { needed: letters.flatMap((letter, at) => (state.needsLetter(letter) ? [at] : [])) };
  });
  LOST_LETTERS.serve(raft, async ({ count, ...source }) => {
    const log = shares.partitionOf(source);
    if (typeof log === 'number') return {};
    await changeShare(log, { kind: 'loseLetters', groupId: source.groupId, count, atMs: Math.floor(stampMs()) });
    shares.find(log, source.groupId)?.review();
    return {};
  });
}
