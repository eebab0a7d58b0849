import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { isInternalTopic } from '../../../kafka-protocol/internal-topics.ts';
import { TOPIC } from '../../security/rights.ts';
import type { Outcome } from '../controller/change-outcomes.ts';
import { refuse } from '../controller/change-outcomes.ts';
import type { MetadataState } from '../metadata/metadata-state.ts';
import { collisionForm, topicNameProblem } from '../metadata/topic-name.ts';
import type { PlanContext } from './plan.ts';

/** Finds topics whose names differ only in '.' versus '_'. Builds its index lazily. */
export class CollisionCheck {
  readonly #state: MetadataState;
  #forms: Map<string, string> | undefined;

  constructor(state: MetadataState) {
    this.#state = state;
  }

  /** Returns the colliding topic's name, or records `name` for later checks. */
  find(name: string): string | undefined {
    const form = collisionForm(name);
    if (form === undefined) return undefined;
    if (this.#forms === undefined) {
      this.#forms = new Map();
      for (const other of this.#state.topics.keys()) {
        const otherForm = collisionForm(other);
        if (otherForm !== undefined) this.#forms.set(otherForm, other);
      }
    }
    const other = this.#forms.get(form);
    if (other === undefined) this.#forms.set(form, name);
    return other;
  }
}

export function topicNameRefusal(
  { state, isAllowed }: Pick<PlanContext, 'state' | 'isAllowed'>,
  name: string,
  isInternal: boolean,
  collisions: CollisionCheck,
): Outcome | undefined {
  const problem = topicNameProblem(name);
  if (problem !== undefined) return refuse(ErrorCode.INVALID_TOPIC_EXCEPTION, problem);
  if (state.topics.has(name)) return refuse(ErrorCode.TOPIC_ALREADY_EXISTS, `Topic '${name}' already exists.`);
  if (isInternalTopic(name) && !isInternal) {
    return refuse(ErrorCode.INVALID_TOPIC_EXCEPTION, `Topic ${name} is internal: brokers create it when they need it`);
  }
  const other = collisions.find(name);
  if (other === undefined) return undefined;
  const shown = isAllowed(TOPIC.describe, other) ? other : 'one that you are not authorized to describe';
  return refuse(ErrorCode.INVALID_TOPIC_EXCEPTION, `Topic '${name}' collides with existing topic: ${shown}`);
}
