/** The classic members that a new coordinator has inherited, until each sends it a request or leaves its group. */
import type { StrandedClient } from '../../broker/coordinator/coordinator.ts';
import { subscribedTopics } from './consumer-subscription.ts';
import type { GroupState } from './group-state.ts';

interface Member extends StrandedClient {
  readonly memberId: string;
}

export class UnheardMembers {
  readonly #state: GroupState;
  readonly #onHeard: (() => void) | undefined;
  /** Member ids by group. */
  readonly #groups = new Map<string, Set<string>>();

  constructor(state: GroupState, onHeard: (() => void) | undefined) {
    this.#onHeard = onHeard;
    this.#state = state;
  }

  get isEmpty(): boolean {
    return this.#groups.size === 0;
  }

  load(): void {
    this.#groups.clear();
    for (const { groupId } of this.#state.groups()) {
      const members = this.#membersOf(groupId);
      if (members.length > 0) this.#groups.set(groupId, new Set(members.map(({ memberId }) => memberId)));
    }
  }

  has(groupId: string, memberId: string): boolean {
    return this.#groups.get(groupId)?.has(memberId) === true;
  }

  heard(groupId: string, memberId: string): void {
    if (this.#groups.get(groupId)?.delete(memberId)) this.#onHeard?.();
  }

  list(): StrandedClient[] {
    return [...this.#groups].flatMap(([groupId, unheard]) => {
      const members = this.#membersOf(groupId).filter(({ memberId }) => unheard.has(memberId));
      if (members.length === 0) this.#groups.delete(groupId);
      return members;
    });
  }

  #membersOf(groupId: string): Member[] {
    const consumers = this.#state.consumerState(groupId)?.members;
    if (consumers === undefined) {
      const members = this.#state.group(groupId)?.members ?? [];
      return members.map((member) => ({ ...member, topicNames: subscribedTopics(member.subscription) ?? [] }));
    }
    return [...consumers.values()].flatMap(({ memberId, profile }) =>
      profile.classic ? { memberId, ...profile } : [],
    );
  }
}
