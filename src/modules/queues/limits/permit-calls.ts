/** The calls between the leaders and the coordinator of a group with limits. */
import { definePeerService, emptyJson, json } from '../../../broker/calls/peer-service.ts';
import type { Grant, PermitRequest } from './core/types.ts';

/** A permit expires this long after its request was sent, even in a process that was frozen meanwhile. */
export const PERMIT_TIMEOUT_MS = 10_000;

/** From a leader to the coordinator. There is no grant if the broker is not the coordinator, or could not store it. */
export const REQUEST_PERMITS = definePeerService({
  name: 'shares.permits',
  request: json<PermitRequest>(),
  response: json<{ readonly grant: Grant | undefined }>(),
});

/** From the coordinator to a broker whose turn has come. */
export const NUDGE = definePeerService({
  name: 'shares.nudge',
  request: json<{ readonly groupId: string }>(),
  response: emptyJson,
});
