/** One connection of kafkajs. A request that times out leaves it open, so the broker may still act on that request. */
import { Connection } from '../../../../src/client/connection.ts';
import { logIn } from '../../../../src/client/log-in.ts';
import { RequestError } from '../../../../src/client/request-error.ts';
import type { AnyApi, DecodedResponseOf, EncodableRequestOf } from '../../../../src/kafka-protocol/api.ts';
import { apiVersionsApi } from '../../../../src/kafka-protocol/messages/api-versions.ts';
import { produceApi } from '../../../../src/kafka-protocol/messages/produce.ts';
import type { Timers } from '../../../../src/std/environment.ts';
import type { Socket } from '../../../../src/std/network.ts';
import { ClientFailure } from './client-failure.ts';
import type { ClientProcess } from './client-process.ts';

/** Unlike our client, kafkajs never times out a silent connection. */
const NO_TIMERS: Timers = { after: () => ({ cancel: () => undefined }), soon: () => undefined };
/** The share of ended connections that the client sees as a reset. */
const RESETS = 0.3;

export class ClientConnection {
  readonly #process: ClientProcess;
  readonly #port: number;
  readonly #socket: Socket;
  readonly #connection: Connection;
  readonly #inFlight = new Set<Promise<unknown>>();
  #throttle: Promise<void> | undefined;
  #end: ClientFailure | undefined;

  private constructor(process: ClientProcess, port: number, socket: Socket) {
    const { clientId, broken } = process.options;
    this.#process = process;
    this.#port = port;
    this.#socket = socket;
    this.#connection = new Connection(socket, { timers: NO_TIMERS, clientId, broken });
  }

  static async open(process: ClientProcess, port: number, asksVersions: boolean): Promise<ClientConnection> {
    const opened = new ClientConnection(process, port, await process.openSocket(port));
    try {
      if (asksVersions) await opened.request(apiVersionsApi, 2, { clientSoftwareName: '', clientSoftwareVersion: '' });
      await opened.#logIn();
      return opened;
    } catch (error) {
      opened.#connection.close();
      throw error;
    }
  }

  get isOpen(): boolean {
    return this.#end === undefined && this.#connection.isOpen;
  }

  async request<A extends AnyApi>(api: A, version: number, body: EncodableRequestOf<A>): Promise<DecodedResponseOf<A>> {
    while (this.#throttle !== undefined) await this.#throttle;
    if (!this.isOpen) throw this.#failure();
    const response = await this.#await(this.#connection.request(api, version, body));
    if (api.key === produceApi.key && this.#process.options.losesResponse()) this.#connection.close();
    // After a lost response, all later ones are lost too.
    if (api.key === produceApi.key && !this.#connection.isOpen) throw this.#failure();
    const { throttleTimeMs = 0 } = response as { throttleTimeMs?: number };
    if (throttleTimeMs > 0) this.#holdBack(throttleTimeMs);
    return response;
  }

  /** Waits for the requests in flight. Bytes that the broker has not read yet still reach it. */
  async disconnect(): Promise<void> {
    while (this.#inFlight.size > 0) await Promise.allSettled(this.#inFlight);
    this.#end ??= new ClientFailure('unreachable', 'Not connected');
    this.#socket.end();
  }

  async #logIn(): Promise<void> {
    const { network, random, settings, broken } = this.#process.options;
    if (network.login === undefined) return;
    const login = logIn(this.#connection, network.login, { random, timeoutMs: settings.requestTimeoutMs });
    login.catch((error: unknown) => error instanceof RequestError && broken(error));
    await this.#await(login);
  }

  async #await<T>(response: Promise<T>): Promise<T> {
    const answered = response.catch(() => Promise.reject(this.#failure()));
    const timely = this.#process.within(answered, this.#process.options.settings.requestTimeoutMs, 'timeout');
    this.#inFlight.add(timely);
    try {
      return await timely;
    } finally {
      this.#inFlight.delete(timely);
    }
  }

  #holdBack(ms: number): void {
    this.#throttle ??= this.#process
      .sleep(ms)
      .catch(() => undefined)
      .then(() => {
        this.#throttle = undefined;
      });
  }

  #failure(): ClientFailure {
    const kind = this.#process.options.random.chance(RESETS) ? 'unreachable' : 'closed';
    this.#end ??= new ClientFailure(kind, `The connection to port ${this.#port} ended`, { port: this.#port });
    return this.#end;
  }
}
