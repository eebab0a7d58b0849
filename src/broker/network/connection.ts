/**
 * One client connection.
 *
 * - Requests are dispatched and answered in order of arrival. Only pipelined APIs (Produce) and Metadata are
 *   dispatched while pipelined requests are pending. Dispatch has no await, so arrival order is append order.
 * - Request bytes count against the connection's and the broker's limits as soon as they are read. Reading pauses above
 *   a limit, or while the client is not reading its responses.
 * - Malformed input closes only this connection, with one log line.
 * - Complete pipelined requests are dispatched even after the client closes, because an acks=0 producer has no response
 *   to wait for.
 */

import { ApiKey, apiName } from '../../kafka-protocol/api-keys.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { FrameParser } from '../../kafka-protocol/framing.ts';
import { decodeClientId, decodeRequest, decodeRequestPrefix, encodeResponse } from '../../kafka-protocol/headers.ts';
import { type ApiVersionsRequest, apiVersionsApi } from '../../kafka-protocol/messages/api-versions.ts';
import type { SaslAuthenticateResponse } from '../../kafka-protocol/messages/sasl-authenticate.ts';
import { ProtocolError } from '../../kafka-protocol/protocol-error.ts';
import { assert } from '../../std/assert.ts';
import type { Clock, Timers } from '../../std/environment.ts';
import type { Socket, SocketHandlers } from '../../std/network.ts';
import type { PageOwner } from '../../std/page-owner.ts';
import { clientName, namePattern } from '../limits/holders.ts';
import type { Authorizer } from '../security/authorizer.ts';
import type { ClientQuotas } from '../security/client-quotas.ts';
import type { Denial } from '../security/denial.ts';
import { ANONYMOUS, type Principal } from '../security/principal.ts';
import type { Right } from '../security/rights.ts';
import { type SaslServer, SaslSession } from '../security/sasl/sasl-session.ts';
import { ClientThrottle, throttledResponse } from './client-throttle.ts';
import type { ConnectionFacts, DirectConnection, HandlerTable } from './dispatch.ts';
import { FrameTimes } from './frame-times.ts';
import { InFlightRequest } from './in-flight-request.ts';
import { isOwnTool } from './known-clients.ts';
import type { MemoryBudget } from './memory-budget.ts';
import type { RateLimitedLog } from './rate-limited-log.ts';
import type { RequestObserver } from './request-observer.ts';
import { START_WAIT_MS, type StartGate } from './start-gate.ts';

const FRAME_SIZE_FIELD_BYTES = 4;
/** After the grace period, a client that reads more slowly than this is disconnected. */
const READ_RATE_MIN_BYTES_PER_MS = 64;
const READ_GRACE_MS = 60_000;
/** The time for the last responses to arrive, because closing with unread requests resets the connection. */
const LINGER_MS = 1_000;
/** No request runs early while this many bytes of responses wait for their turn. */
const EARLY_RESPONSE_BYTES_MAX = 64 * 1024;

export interface ConnectionLimits {
  readonly frameBytesMax: number;
  readonly inFlightRequestsMax: number;
  readonly inFlightBytesMax: number;
  readonly bufferedResponseBytesMax: number;
  readonly idleMs: number;
}

/** Shared by all connections of a listener. */
export interface ConnectionEnvironment {
  readonly handlers: HandlerTable;
  readonly requestMemory: MemoryBudget;
  readonly responseMemory: MemoryBudget;
  readonly limits: ConnectionLimits;
  readonly listener: string;
  /** Undefined if the listener does not use SASL. */
  readonly sasl?: SaslServer | undefined;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly quotas: ClientQuotas;
  readonly log: RateLimitedLog;
  readonly observer: RequestObserver;
  readonly authorizer: Authorizer;
  readonly onDenied: (denial: Denial) => void;
  readonly gate?: StartGate;
  /** True if requests must wait until `retry` is called. */
  readonly holdsRequests?: (retry: () => void) => boolean;
  /** True if responses must wait until `retry` is called. */
  readonly holdsResponses?: (retry: () => void) => boolean;
  /** A handler failed: a broken invariant. The broker stops. */
  readonly onFailure: (error: unknown) => void;
}

export class ClientConnection implements SocketHandlers, ConnectionFacts, DirectConnection {
  readonly id: number;
  readonly openedMs: number;
  apiVersionsVersion: number | undefined;
  softwareName: string | undefined;
  metadataVersion: number | undefined;
  withheldResponses = 0;
  mayIdle = false;
  holdsLocks: (() => boolean) | undefined;
  resendsSafely: boolean | undefined;
  deadEndSinceMs: number | undefined;
  /** Its user and the pattern of its client id, in words. */
  holder = clientName({});
  /** It belongs to the command line or the console. */
  isTool = false;
  /** Called before the first request after authentication is handled. It may close the connection. */
  onIdentified: (() => void) | undefined;
  /** Address of the client, without its port. */
  readonly clientHost: string;
  /** On a SASL listener, ANONYMOUS until the client has authenticated. */
  principal: Principal;
  readonly session: SaslSession | undefined;
  readonly throttle: ClientThrottle;
  readonly #socket: Socket;
  readonly #environment: ConnectionEnvironment;
  readonly #onClosed: (connection: ClientConnection) => void;
  readonly #closedListeners: (() => void)[] = [];
  readonly #parser: FrameParser;
  readonly #frameTimes = new FrameTimes();
  /** Frames from #backlogHead on are read but not yet dispatched. */
  #backlog: Uint8Array[] = [];
  #backlogHead = 0;
  readonly #inFlight: InFlightRequest[] = [];
  #inFlightBytes = 0;
  /** Bytes of unfinished frames and of the backlog. */
  #unservedBytes = 0;
  #bufferedResponseBytes = 0;
  #oldestUnwrittenMs = 0;
  #lastActiveMs: number;
  /** The socket is not read until this time, because of a quota. */
  #mutedUntilMs = 0;
  /** Since when its first request has waited at the {@link StartGate}. */
  #heldSinceMs: number | undefined;
  #isMuted = false;
  #isPaused = false;
  #isAdvancing = false;
  #isClosed = false;
  #isForgotten = false;
  #isStopping = false;
  #dropsQueue = false;
  #hasReceived = false;
  readonly #resume = (): void => this.#advance();
  readonly #memoryFreed = (): void => this.#updateReading();

  constructor(
    id: number,
    socket: Socket,
    environment: ConnectionEnvironment,
    onClosed: (connection: ClientConnection) => void,
    principal: Principal = ANONYMOUS,
  ) {
    this.id = id;
    this.#socket = socket;
    this.#environment = environment;
    this.#onClosed = onClosed;
    this.principal = principal;
    this.clientHost = socket.remoteAddress.replace(/:\d+$/, '');
    this.session = environment.sasl === undefined ? undefined : new SaslSession(environment.sasl, this.clientHost);
    this.throttle = new ClientThrottle(environment.quotas);
    this.#parser = new FrameParser(this.#frameBytesMax);
    this.openedMs = environment.clock.monotonicMs();
    this.#lastActiveMs = this.openedMs;
    socket.handlers = this;
  }

  get listener(): string {
    return this.#environment.listener;
  }

  get authorizer(): Authorizer {
    return this.#environment.authorizer;
  }

  get responseMemory(): MemoryBudget {
    return this.#environment.responseMemory;
  }

  /** Always true on a listener without SASL. */
  get isAuthenticated(): boolean {
    return this.session === undefined || this.session.principal !== undefined;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Quotas start after authentication. Before it, all clients would share one and could throttle each other. */
  get #hasAccount(): boolean {
    return this.session === undefined || this.principal !== ANONYMOUS;
  }

  get #frameBytesMax(): number {
    const { sasl, limits } = this.#environment;
    return sasl === undefined || this.isAuthenticated ? limits.frameBytesMax : sasl.requestBytesMax;
  }

  /** Bytes received of an incomplete request. */
  get pendingBytes(): number {
    return this.#parser.pendingBytes;
  }

  /** Undefined while closing the connection would interrupt a request or release locks. */
  get idleSinceMs(): number | undefined {
    const hasWork = this.#inFlight.length + this.#unservedBytes + this.#bufferedResponseBytes > 0;
    return hasWork || this.#isMuted || this.holdsLocks !== undefined ? undefined : this.#lastActiveMs;
  }

  get space(): Uint8Array | undefined {
    return this.#parser.space;
  }

  whenClosed(listener: () => void): void {
    this.#closedListeners.push(listener);
  }

  noteDenial({ handler, clientId }: InFlightRequest, right: Right, name: string | undefined): void {
    const { principal, clientHost, listener } = this;
    this.#environment.onDenied({ principal, clientHost, listener, clientId, api: handler.api.name, right, name });
  }

  data(chunk: Uint8Array): void {
    if (this.#isClosed) return;
    this.#unservedBytes += chunk.length;
    this.#environment.requestMemory.take(chunk.length);
    this.#lastActiveMs = this.#environment.clock.monotonicMs();
    this.#frameTimes.received(this.#lastActiveMs, this.#unservedBytes === chunk.length);
    const first = !this.#hasReceived;
    this.#hasReceived = true;
    this.#parser.frameBytesMax = this.#frameBytesMax;
    try {
      this.#parser.push(chunk, (frame) => this.#backlog.push(frame));
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      this.close(first ? (wrongProtocolReason(chunk) ?? error.message) : error.message);
      return;
    }
    this.#advance();
  }

  closed(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    const { requestMemory } = this.#environment;
    requestMemory.cancel(this.#memoryFreed);
    let receivedBytes = 0;
    for (const frame of this.#backlog) if (frame !== EMPTY) receivedBytes += frame.length + FRAME_SIZE_FIELD_BYTES;
    requestMemory.release(this.#unservedBytes - receivedBytes);
    this.#unservedBytes = receivedBytes;
    for (const request of this.#inFlight) request.closedListener?.();
    for (const listener of this.#closedListeners) listener();
    this.#advance();
  }

  /** Logs the reason and closes immediately, dropping undispatched requests. */
  close(reason: string): void {
    if (!this.#isClosed) {
      const client = this.#socket.remoteAddress;
      this.#environment.log.warn({ event: 'client-dropped', client, reason }, 'Closing a client connection');
    }
    this.destroy();
  }

  /** Stops dispatching, and closes once the requests in flight are answered. */
  stop(): void {
    if (this.#isClosed) return;
    this.#isStopping = true;
    if (this.#inFlight.length === 0) this.#end();
    this.#updateReading();
  }

  /** If a producer is sending more, closes once the requests in flight are answered. It then sends the rest again. */
  dropQueuedRequests(): void {
    if (this.#unservedBytes === 0 || this.resendsSafely !== true) return;
    this.#dropsQueue = true;
    this.stop();
  }

  #end(): void {
    this.#socket.end();
    if (!this.#dropsQueue) return;
    const reason = 'The network of this broker is slow, and the producer can send its queued writes to a faster one';
    this.#environment.timers.after(LINGER_MS, () => this.close(reason));
  }

  destroy(): void {
    this.#socket.destroy();
    this.#environment.gate?.cancel(this.#resume);
    this.#environment.requestMemory.release(this.#unservedBytes);
    this.#unservedBytes = 0;
    this.#backlog = [];
    this.#backlogHead = 0;
    this.closed();
    this.#forgetWhenDone();
  }

  /** Notifies the listener once the connection is closed and its backlog is empty. */
  #forgetWhenDone(): void {
    if (!this.#isClosed || this.#isForgotten || this.#backlogHead < this.#backlog.length) return;
    this.#isForgotten = true;
    this.#onClosed(this);
  }

  /** Returns a reason if the user was deleted, the broker cannot serve yet, or the client is idle or reads too slowly. */
  reasonToClose(nowMs: number): string | undefined {
    const reason = this.session?.reasonToClose;
    if (reason !== undefined) return reason;
    if (nowMs - (this.#heldSinceMs ?? nowMs) > START_WAIT_MS) {
      return 'This broker has not caught up since its start, so the client should ask another one';
    }
    if (this.#bufferedResponseBytes > 0) {
      const allowedMs = READ_GRACE_MS + this.#bufferedResponseBytes / READ_RATE_MIN_BYTES_PER_MS;
      return nowMs - this.#oldestUnwrittenMs > allowedMs ? 'The client is not reading its responses' : undefined;
    }
    if (this.#inFlight.length > 0 || this.#isMuted || this.mayIdle) return undefined;
    return nowMs - this.#lastActiveMs > this.#environment.limits.idleMs && !this.holdsLocks?.()
      ? 'The connection was idle (connections.max.idle.ms)'
      : undefined;
  }

  /** Dispatches as much of the backlog as the limits allow. */
  #advance(): void {
    if (this.#isAdvancing) return;
    this.#isAdvancing = true;
    try {
      const mayTake = !this.#isStopping || this.#isClosed;
      while (mayTake && this.#backlogHead < this.#backlog.length && this.#hasRoom()) {
        const frame = this.#backlog[this.#backlogHead]!;
        if (!this.#dispatch(frame)) break;
      }
    } catch (error) {
      if (error instanceof ProtocolError) this.close(error.message);
      else this.#environment.onFailure(error);
    } finally {
      this.#isAdvancing = false;
    }
    if (this.#backlogHead === this.#backlog.length && this.#backlogHead > 0) {
      this.#backlog = [];
      this.#backlogHead = 0;
    }
    this.#forgetWhenDone();
    this.#updateReading();
  }

  #hasRoom(): boolean {
    const { limits } = this.#environment;
    if (this.#isMuted && !this.#isClosed) return false;
    if (!this.#isClosed && this.#environment.holdsRequests?.(this.#resume)) return false;
    if (this.#bufferedResponseBytes >= limits.bufferedResponseBytesMax) return false;
    if (this.#inFlight.length === 0) return true;
    return this.#inFlight.length < limits.inFlightRequestsMax && this.#inFlightBytes < limits.inFlightBytesMax;
  }

  #mayStart(handler: InFlightRequest['handler'] | undefined): boolean {
    const earlier = this.#inFlight.at(-1);
    if (earlier === undefined) return true;
    if (!earlier.handler.isPipelined && earlier.answer === undefined) return false;
    if (handler?.mayRunEarly !== true) return handler?.isPipelined === true;
    return this.#inFlight.reduce((sum, { answer = [] }) => sum + sizeOf(answer), 0) < EARLY_RESPONSE_BYTES_MAX;
  }

  #isHeldAtGate(frame: Uint8Array): boolean {
    const { gate, clock } = this.#environment;
    const isHeld = gate !== undefined && !gate.isOpen && gate.holds(decodeClientId(frame), this.#resume);
    this.#heldSinceMs = isHeld ? (this.#heldSinceMs ?? clock.monotonicMs()) : undefined;
    return isHeld;
  }

  /** Returns false if the request must wait. Throws {@link ProtocolError} if it is malformed. */
  #dispatch(frame: Uint8Array): boolean {
    const isBareToken = this.session?.takesBareToken === true;
    const { apiKey, apiVersion, correlationId } = isBareToken ? BARE_TOKEN : decodeRequestPrefix(frame);
    if (!isBareToken && this.#isHeldAtGate(frame)) return false;
    const handler = this.#environment.handlers.find(apiKey, apiVersion);
    const isPipelined = handler?.isPipelined === true;
    // After a disconnect, there is no need to wait for earlier responses.
    if (!this.#isClosed && !this.#mayStart(handler)) return false;
    const refusal = this.session?.refuse(apiKey);
    if (refusal !== undefined) throw new ProtocolError(refusal);
    this.#backlog[this.#backlogHead++] = EMPTY;
    const sizeBytes = frame.length + FRAME_SIZE_FIELD_BYTES;
    this.#unservedBytes -= sizeBytes;
    const waitingSinceMs = this.#frameTimes.take();
    if (apiKey === ApiKey.ApiVersions) this.apiVersionsVersion ??= apiVersion;
    if (apiKey === ApiKey.Metadata) this.metadataVersion = apiVersion;
    if (apiKey !== ApiKey.Metadata && apiKey !== ApiKey.FindCoordinator) this.deadEndSinceMs = undefined;

    if (this.#isClosed && !isPipelined) {
      this.#environment.requestMemory.release(sizeBytes);
      return true;
    }
    if (handler === undefined) {
      this.#environment.requestMemory.release(sizeBytes);
      if (apiKey === ApiKey.ApiVersions) this.#refuseApiVersions(correlationId);
      else throw new ProtocolError(`${apiName(apiKey)} (API ${apiKey}) version ${apiVersion} is not supported`);
      return true;
    }
    this.#inFlightBytes += sizeBytes;
    let decoded: ReturnType<typeof decodeRequest>;
    try {
      decoded = isBareToken
        ? { header: BARE_TOKEN, body: { authBytes: frame } as never }
        : decodeRequest(handler.api, frame);
    } catch (error) {
      this.#release(sizeBytes);
      throw error instanceof ProtocolError ? error.within(`${handler.api.name} v${apiVersion}`) : error;
    }
    if (apiKey === ApiKey.ApiVersions) this.softwareName = (decoded.body as ApiVersionsRequest).clientSoftwareName;
    if (this.onIdentified !== undefined && this.isAuthenticated && !this.#identify(decoded.header.clientId)) {
      this.#release(sizeBytes);
      return true;
    }
    const arrivedMs = this.#environment.clock.monotonicMs();
    const request = new InFlightRequest(this, handler, decoded.header, sizeBytes, arrivedMs, waitingSinceMs);
    request.isBareToken = isBareToken;
    this.#inFlight.push(request);
    const waitMs = this.#hasAccount ? this.throttle.admit(request, arrivedMs) : 0;
    if (waitMs >= 1) this.#mute(arrivedMs + waitMs);
    let result: unknown;
    try {
      result = handler.handle(decoded.body, request);
    } catch (error) {
      this.#fail(request, error);
      return true;
    }
    const { quotas, clock } = this.#environment;
    if (quotas.isActive) request.handlingMs = clock.monotonicMs() - arrivedMs;
    if (result instanceof Promise) {
      result.then(
        (response: unknown) => this.#answer(request, response),
        (error: unknown) => this.#fail(request, error),
      );
    } else {
      this.#answer(request, result);
    }
    return true;
  }

  /** Returns false if the client was rejected. */
  #identify(clientId: string | null): boolean {
    const { onIdentified } = this;
    this.onIdentified = undefined;
    this.#nameHolder(clientId);
    this.isTool = isOwnTool(clientId);
    onIdentified?.();
    return !this.#isForgotten;
  }

  #nameHolder(clientId: string | null): void {
    this.holder = clientName({ clientId: namePattern(clientId ?? ''), principal: this.principal });
  }

  #fail(request: InFlightRequest, error: unknown): void {
    if (error instanceof ProtocolError) {
      // Close first, or responses to later requests would be sent in this one's place.
      this.close(error.message);
      this.#answer(request, undefined);
    } else {
      this.#environment.onFailure(error);
    }
  }

  #answer(request: InFlightRequest, response: unknown): void {
    const { observer, clock } = this.#environment;
    const isAnswered = response !== undefined && !this.#isClosed;
    try {
      request.answer = isAnswered ? encodeAnswer(request, response) : [];
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      return this.#fail(request, error.within(`the response to ${request.handler.api.name}`));
    }
    const nowMs = clock.monotonicMs();
    const wait = this.#hasAccount ? this.throttle.charge(request, sizeOf(request.answer), nowMs) : undefined;
    if (wait !== undefined) {
      if (isAnswered) request.answer = encodeAnswer(request, throttledResponse(response, wait));
      if (wait.isWithheld) this.withheldResponses++;
      this.#mute(nowMs + wait.ms);
    }
    observer.answered(request.handler.api, response, nowMs - request.arrivedMs, request.sizeBytes);
    if (this.session !== undefined) {
      this.principal = this.session.principal ?? this.principal;
      // A client may send nothing after authenticating, as kafkajs does on its bootstrap connection.
      if (this.onIdentified !== undefined) this.#nameHolder(request.clientId);
      this.#isStopping ||= this.session.hasFailed;
    }
    this.#writeAnswers();
  }

  readonly #writeAnswers = (): void => {
    if (this.#environment.holdsResponses?.(this.#writeAnswers)) return;
    while (this.#inFlight[0]?.answer !== undefined) {
      const first = this.#inFlight.shift()!;
      this.#release(first.sizeBytes);
      this.#write(first.answer!, first.heldPages);
    }
    if (this.#isStopping && this.#inFlight.length === 0 && !this.#isClosed) this.#end();
    this.#advance();
  };

  #mute(untilMs: number): void {
    const { timers, clock } = this.#environment;
    if (untilMs <= this.#mutedUntilMs || this.#isClosed) return;
    this.#mutedUntilMs = untilMs;
    if (this.#isMuted) return;
    this.#isMuted = true;
    const listen = (): void => {
      const nowMs = clock.monotonicMs();
      if (nowMs < this.#mutedUntilMs && !this.#isClosed) {
        timers.after(this.#mutedUntilMs - nowMs, listen);
        return;
      }
      this.#isMuted = false;
      this.#lastActiveMs = nowMs;
      this.#advance();
    };
    timers.after(untilMs - clock.monotonicMs(), listen);
  }

  #release(requestBytes: number): void {
    this.#inFlightBytes -= requestBytes;
    this.#environment.requestMemory.release(requestBytes);
    this.#environment.requestMemory.repay(this.#memoryFreed);
  }

  #write(pieces: readonly Uint8Array[], pages?: PageOwner): void {
    if (this.#isClosed || pieces.length === 0) return pages?.release();
    const { responseMemory, clock, observer } = this.#environment;
    const sizeBytes = sizeOf(pieces);
    observer.sent(sizeBytes);
    const nowMs = clock.monotonicMs();
    this.#lastActiveMs = nowMs;
    if (this.#bufferedResponseBytes === 0) this.#oldestUnwrittenMs = nowMs;
    this.#bufferedResponseBytes += sizeBytes;
    responseMemory.take(sizeBytes);
    this.#socket.write(pieces, () => {
      assert(pages === undefined || pieces.every(isAttached), 'A page was returned before its response was sent');
      pages?.release();
      this.#bufferedResponseBytes -= sizeBytes;
      responseMemory.release(sizeBytes);
      this.#oldestUnwrittenMs = clock.monotonicMs();
      if (this.#backlogHead < this.#backlog.length) this.#advance();
    });
  }

  /** KIP-511: a request with a newer version gets our range in v0, which every client can read. */
  #refuseApiVersions(correlationId: number): void {
    const { min, max } = apiVersionsApi.versions;
    this.#write(
      encodeResponse(apiVersionsApi, 0, correlationId, {
        errorCode: ErrorCode.UNSUPPORTED_VERSION,
        apiKeys: [{ apiKey: ApiKey.ApiVersions, minVersion: min, maxVersion: max }],
      }),
    );
  }

  #updateReading(): void {
    const { requestMemory } = this.#environment;
    const holdsMemory = this.#unservedBytes + this.#inFlightBytes > 0;
    if (!holdsMemory) requestMemory.repay(this.#memoryFreed);
    if (this.#isClosed) return;
    // A connection that holds no memory may read one chunk, so that large requests cannot starve small ones.
    const noMemory = requestMemory.isExhausted && holdsMemory;
    const isBlocked = this.#isStopping || this.#isMuted || this.#backlogHead < this.#backlog.length;
    if (isBlocked) this.#inFlight.at(-1)?.noteAwaited();
    const pause = isBlocked || (noMemory && (this.#inFlightBytes > 0 || !requestMemory.borrow(this.#memoryFreed)));
    if (noMemory) requestMemory.wait(this.#memoryFreed);
    if (pause === this.#isPaused) return;
    this.#isPaused = pause;
    const nowMs = this.#environment.clock.monotonicMs();
    if (pause) {
      this.#frameTimes.paused(nowMs);
      this.#socket.pause();
    } else {
      this.#frameTimes.resumed(nowMs);
      this.#socket.resume();
    }
  }
}

const EMPTY = new Uint8Array(0);
/** The implied header of a raw SASL token. */
const BARE_TOKEN = { apiKey: ApiKey.SaslAuthenticate, apiVersion: 0, correlationId: 0, clientId: null };

/** The encoder makes no empty pieces. */
function isAttached(piece: Uint8Array): boolean {
  return piece.length > 0;
}

function sizeOf(pieces: readonly Uint8Array[]): number {
  let sizeBytes = 0;
  for (const piece of pieces) sizeBytes += piece.length;
  return sizeBytes;
}

function encodeAnswer({ handler, apiVersion, correlationId, isBareToken }: InFlightRequest, response: unknown) {
  if (!isBareToken) return encodeResponse(handler.api, apiVersion, correlationId, response as never);
  const { errorCode, authBytes } = response as Pick<SaslAuthenticateResponse, 'errorCode'> & { authBytes: Uint8Array };
  // Closing the connection is the only way to report a failure.
  if (errorCode !== ErrorCode.NONE) return [];
  const size = Buffer.alloc(FRAME_SIZE_FIELD_BYTES);
  size.writeInt32BE(authBytes.length);
  return [size, authBytes];
}

/** Recognizes other protocols sent to this port by mistake. */
function wrongProtocolReason(chunk: Uint8Array): string | undefined {
  if (chunk[0] === 0x16 && chunk[1] === 0x03) return 'The client is using TLS, but this listener is not';
  const start = Buffer.from(chunk.buffer, chunk.byteOffset, Math.min(8, chunk.length)).toString('latin1');
  return /^(GET|POST|HEAD|PUT) \//.test(start)
    ? 'The client is using HTTP; metrics are served by http.listener'
    : undefined;
}
