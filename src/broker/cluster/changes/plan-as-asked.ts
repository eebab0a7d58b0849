import type { Outcome } from '../change-outcomes.ts';
import { itemOutcomes, toOutcome } from '../change-outcomes.ts';
import type { Plan, PlanContext } from './plan.ts';

/** For what brokers know better than the leader: the change is the command, and apply judges each item. */
export function planAsAsked<Command>(_: PlanContext, change: Command): Plan<Command, readonly Outcome[]> {
  return { command: change, finish: (applied) => itemOutcomes(applied).map(toOutcome) };
}
