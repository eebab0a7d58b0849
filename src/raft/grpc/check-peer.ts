/**
 * Checks whether a live broker serves a listening port. A proxy keeps listening when its broker is dead: it then
 * responds with 502, 503 or UNAVAILABLE, or closes the connection if it forwards plain TCP.
 */
import { create, toBinary } from '@bufbuild/protobuf';
import type { TimerHandle } from '../../std/environment.ts';
import type { HostPort } from '../transport.ts';
import { type ClientContext, callUnary } from './grpc-js-client.ts';
import { Health, HealthCheckRequestSchema } from './health_pb.ts';
import { type CallStatus, STATUS } from './http2/grpc-status.ts';
import { Peer } from './peer_pb.ts';
import { NOT_PROVED } from './peer-security.ts';
import { pathOf } from './peer-service.ts';
import type { ProbeResult } from './probe.ts';

/** Calls back once, never synchronously, and not after it was cancelled. */
export function checkPeer(
  context: ClientContext,
  address: HostPort,
  timeoutMs: number,
  done: (result: ProbeResult) => void,
): TimerHandle {
  const message = toBinary(HealthCheckRequestSchema, create(HealthCheckRequestSchema, { service: Peer.typeName }));
  const request = { path: pathOf(Health.method.check), message: Buffer.from(message), timeoutMs };
  const check = (then: (result: ProbeResult) => void): TimerHandle =>
    callUnary(context, address, request, (status) => then(resultOf(status)));
  let call = check((result) => {
    // One failure may be a stale connection in the proxy's pool, and a false alarm costs elections.
    if (result === 'refused') call = check(done);
    else done(result);
  });
  return { cancel: () => call.cancel() };
}

/** Any other status comes from a live broker; an older one responds with UNIMPLEMENTED. */
function resultOf({ code, details }: CallStatus): ProbeResult {
  if (code === STATUS.deadlineExceeded) return 'unreachable';
  return code === STATUS.unavailable && !details.startsWith(NOT_PROVED) ? 'refused' : 'listening';
}
