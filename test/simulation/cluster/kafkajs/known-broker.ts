/** A broker as kafkajs knows it: one connection for Fetch, and one for all other requests. */
import type { AnyApi, DecodedResponseOf, EncodableRequestOf } from '../../../../src/kafka-protocol/api.ts';
import { fetchApi } from '../../../../src/kafka-protocol/messages/fetch.ts';
import { ClientConnection } from './client-connection.ts';
import { asFailure } from './client-failure.ts';
import type { ClientProcess } from './client-process.ts';

type Purpose = 'fetch' | 'other';

export class KnownBroker {
  readonly port: number;
  /** A seed has none until Metadata names its address. */
  nodeId: number | undefined;
  readonly #process: ClientProcess;
  readonly #connections = new Map<Purpose, ClientConnection>();
  readonly #opening = new Map<Purpose, Promise<ClientConnection>>();
  /** Only a seed is asked for its versions, and only once. */
  #hasVersions: boolean;

  constructor(process: ClientProcess, port: number, nodeId?: number) {
    this.#process = process;
    this.port = port;
    this.nodeId = nodeId;
    this.#hasVersions = nodeId !== undefined;
  }

  get isConnected(): boolean {
    return [...this.#connections.values()].some(({ isOpen }) => isOpen);
  }

  async connect(): Promise<void> {
    if (!this.isConnected) await this.#connection('other');
  }

  async disconnect(): Promise<void> {
    await Promise.all([...this.#connections.values()].map((connection) => connection.disconnect()));
  }

  /** The connection that carried the last request other than Fetch. */
  get lastConnection(): object | undefined {
    return this.#connections.get('other');
  }

  async request<A extends AnyApi>(api: A, version: number, body: EncodableRequestOf<A>): Promise<DecodedResponseOf<A>> {
    return (await this.exchange(api, version, body)).response;
  }

  /** Also says which connection carried the request. */
  async exchange<A extends AnyApi>(api: A, version: number, body: EncodableRequestOf<A>) {
    try {
      const connection = await this.#connection(api.key === fetchApi.key ? 'fetch' : 'other');
      return { connection, response: await connection.request(api, version, body) };
    } catch (error) {
      if (asFailure(error).kind === 'closed') await this.disconnect();
      throw error;
    }
  }

  #connection(purpose: Purpose): Promise<ClientConnection> {
    const known = this.#connections.get(purpose);
    if (known?.isOpen === true) return Promise.resolve(known);
    const opening = this.#opening.get(purpose) ?? this.#open(purpose).finally(() => this.#opening.delete(purpose));
    this.#opening.set(purpose, opening);
    return opening;
  }

  async #open(purpose: Purpose): Promise<ClientConnection> {
    const connection = await ClientConnection.open(this.#process, this.port, !this.#hasVersions);
    this.#hasVersions = true;
    this.#connections.set(purpose, connection);
    return connection;
  }
}
