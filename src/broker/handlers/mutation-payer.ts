import type { Outcome } from '../cluster/controller/change-outcomes.ts';
import type { Payer } from '../cluster/controller/metadata-change.ts';
import type { RequestContext } from '../network/dispatch.ts';

/** Whose controller mutation quota is charged. From version `strictFrom`, clients expect quota rejections. */
export function mutationPayer({ principal, clientId, apiVersion }: RequestContext, strictFrom: number): Payer {
  return { principal, clientId: clientId ?? '', isStrict: apiVersion >= strictFrom };
}

/** Throttles the client for the longest wait among `outcomes`. */
export function holdBackFor(context: RequestContext, outcomes: Iterable<Outcome>): void {
  for (const { waitMs = 0 } of outcomes) if (waitMs > 0) context.holdBack(waitMs);
}
