/**
 * The service grpc.health.v1.Health. The empty service name follows /readyz. The peer service is SERVING whenever the
 * port answers: a proxy must route to a broker that is not ready, because it needs its links to become ready.
 */
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import type { ServerWritableStream, sendUnaryData } from '@grpc/grpc-js';
import type { TimerHandle, Timers } from '../../std/environment.ts';
import { endCall, type GrpcJsServer } from './grpc-js-server.ts';
import {
  Health,
  HealthCheckRequestSchema,
  HealthCheckResponseSchema,
  HealthCheckResponse_ServingStatus as ServingStatus,
} from './health_pb.ts';
import { type CallStatus, STATUS } from './http2/grpc-status.ts';
import { Peer } from './peer_pb.ts';
import { pathOf } from './peer-service.ts';

/** Readiness is computed on demand and has no event, so it is polled while a Watch is open. */
const WATCH_INTERVAL_MS = 250;
const MALFORMED: CallStatus = { code: STATUS.internal, details: 'The request is not a HealthCheckRequest' };

type Watch = ServerWritableStream<Buffer, Buffer>;

export class HealthService {
  readonly #timers: Timers;
  readonly #isReady: () => boolean;
  /** Watches of readiness, with the status that each was sent last. */
  readonly #watches = new Map<Watch, ServingStatus>();
  #timer: TimerHandle | undefined;

  constructor(timers: Timers, isReady: () => boolean) {
    this.#timers = timers;
    this.#isReady = isReady;
  }

  addTo(server: GrpcJsServer): void {
    server.addUnary(pathOf(Health.method.check), ({ request }, respond) => this.#check(request, respond));
    server.addServerStream(pathOf(Health.method.watch), (call) => this.#watch(call));
  }

  #check(request: Buffer, respond: sendUnaryData<Buffer>): void {
    const service = decodeService(request);
    const status = service === undefined ? undefined : this.#statusOf(service);
    if (status === undefined) respond(MALFORMED);
    else if (status === ServingStatus.SERVICE_UNKNOWN) respond({ code: STATUS.notFound, details: 'Unknown service' });
    else respond(null, encodeResponse(status));
  }

  #watch(call: Watch): void {
    const service = decodeService(call.request);
    if (service === undefined) {
      endCall(call, MALFORMED);
      return;
    }
    const status = this.#statusOf(service);
    call.write(encodeResponse(status));
    if (service !== '') return;
    this.#watches.set(call, status);
    this.#timer ??= this.#timers.after(WATCH_INTERVAL_MS, () => this.#poll());
    call.once('cancelled', () => {
      this.#watches.delete(call);
      if (this.#watches.size > 0) return;
      this.#timer?.cancel();
      this.#timer = undefined;
    });
  }

  #poll(): void {
    const status = this.#statusOf('');
    for (const [call, sent] of this.#watches) {
      // A client that does not read gets the latest status when it does.
      if (sent === status || call.writableNeedDrain) continue;
      this.#watches.set(call, status);
      call.write(encodeResponse(status));
    }
    this.#timer = this.#timers.after(WATCH_INTERVAL_MS, () => this.#poll());
  }

  #statusOf(service: string): ServingStatus {
    if (service === '') return this.#isReady() ? ServingStatus.SERVING : ServingStatus.NOT_SERVING;
    return service === Peer.typeName ? ServingStatus.SERVING : ServingStatus.SERVICE_UNKNOWN;
  }
}

function decodeService(request: Buffer): string | undefined {
  try {
    return fromBinary(HealthCheckRequestSchema, request).service;
  } catch {
    return undefined;
  }
}

function encodeResponse(status: ServingStatus): Buffer {
  return Buffer.from(toBinary(HealthCheckResponseSchema, create(HealthCheckResponseSchema, { status })));
}
