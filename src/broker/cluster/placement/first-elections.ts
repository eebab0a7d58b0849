/**
 * Speeds up a new group's first election: the preferred replica campaigns as soon as it exists. It retries a few times,
 * because the other replicas may not exist yet. After that, normal election timeouts take over.
 */

import type { RaftGroups } from '../../../raft/raft-group.ts';
import type { GroupId } from '../../../std/brands.ts';
import type { TimerHandle, Timers } from '../../../std/environment.ts';

const PAUSES_MS = [10, 20, 40, 80, 160, 320];

export class FirstElections {
  readonly #raft: RaftGroups;
  readonly #timers: Timers;
  /** Groups begun in the same loop turn share their timers. */
  #begun: GroupId[] = [];
  readonly #handles = new Set<TimerHandle>();

  constructor(raft: RaftGroups, timers: Timers) {
    this.#raft = raft;
    this.#timers = timers;
  }

  begin(groupId: GroupId): void {
    this.#raft.get(groupId)?.campaign();
    this.#begun.push(groupId);
    if (this.#begun.length > 1) return;
    this.#after(0, () => {
      const groups = this.#begun;
      this.#begun = [];
      this.#campaignAgain(groups, 0);
    });
  }

  close(): void {
    for (const handle of this.#handles) handle.cancel();
    this.#handles.clear();
  }

  #campaignAgain(groups: readonly GroupId[], attempt: number): void {
    const pauseMs = PAUSES_MS[attempt];
    if (pauseMs === undefined || groups.length === 0) return;
    this.#after(pauseMs, () => {
      const leaderless = groups.filter((groupId) => {
        const group = this.#raft.get(groupId);
        return group !== undefined && group.role !== 'leader' && group.leader === undefined;
      });
      for (const groupId of leaderless) {
        const group = this.#raft.get(groupId);
        // A candidate has won its pre-vote. Restarting it would discard that progress, endlessly on a slow disk.
        if (group?.role !== 'candidate') group?.campaign();
      }
      this.#campaignAgain(leaderless, attempt + 1);
    });
  }

  #after(delayMs: number, callback: () => void): void {
    const handle = this.#timers.after(delayMs, () => {
      this.#handles.delete(handle);
      callback();
    });
    this.#handles.add(handle);
  }
}
