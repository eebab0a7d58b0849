import type { Outcome } from '../controller/change-outcomes.ts';
import { itemOutcomes, toOutcome } from '../controller/change-outcomes.ts';
import type { Plan, PlanContext } from './plan.ts';

/** For changes that brokers report: the change becomes the command, and apply validates each item. */
export function planUnchanged<Command>(_: PlanContext, change: Command): Plan<Command, readonly Outcome[]> {
  return { command: change, finish: (applied) => itemOutcomes(applied).map(toOutcome) };
}
