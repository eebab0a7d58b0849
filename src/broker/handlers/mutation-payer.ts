import type { Outcome } from '../cluster/change-outcomes.ts';
import type { Payer } from '../cluster/metadata-change.ts';
import type { RequestContext } from '../network/dispatch.ts';

/** Who pays for partitions that a request creates or deletes; `strictFrom`: the version from which on clients know that they may be refused. */
export function mutationPayer({ principal, clientId, apiVersion }: RequestContext, strictFrom: number): Payer {
  return { principal, clientId: clientId ?? '', isStrict: apiVersion >= strictFrom };
}

/** The longest wait of all. */
export function holdBackFor(context: RequestContext, outcomes: Iterable<Outcome>): void {
  for (const { waitMs = 0 } of outcomes) if (waitMs > 0) context.holdBack(waitMs);
}
