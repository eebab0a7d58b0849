/** A connection with one request at a time. All responses arrive in one buffer, so each is valid until the next. */
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import type { AnyApi, DecodedResponseOf, EncodableRequestOf } from '../../../src/kafka-protocol/api.ts';
import { decodeResponse, encodeRequest } from '../../../src/kafka-protocol/headers.ts';
import type { Endpoint } from '../../../test/support/clients/raw-client.ts';
import { CA, TLS_PORT_OFFSET, type Transport } from './tls.ts';

const SIZE_BYTES = 4;
const HEADER = { correlationId: 0, clientId: 'flotilla-bench' };

export class LightConnection {
  readonly #socket: Socket;
  readonly #space: Buffer;
  #filled = 0;
  #pending: { resolve(frame: Uint8Array): void; reject(error: Error): void } | undefined;

  constructor({ host, port }: Endpoint, responseBytesMax: number, transport: Transport) {
    this.#space = Buffer.allocUnsafeSlow(responseBytesMax);
    const onread = {
      buffer: () => this.#space.subarray(this.#filled),
      callback: (length: number) => this.#received(length),
    };
    const secured = { host, port: port + TLS_PORT_OFFSET, ca: CA, onread };
    this.#socket = (transport === 'TLS' ? connectTls(secured) : connect({ host, port, onread })).setNoDelay(true);
    this.#socket.on('error', (error) => this.#pending?.reject(error));
    this.#socket.on('close', () => this.#pending?.reject(new Error(`The connection to ${host}:${port} was closed`)));
  }

  async request<A extends AnyApi>(api: A, version: number, body: EncodableRequestOf<A>): Promise<DecodedResponseOf<A>> {
    const frame = await new Promise<Uint8Array>((resolve, reject) => {
      this.#pending = { resolve, reject };
      this.#socket.write(Buffer.concat(encodeRequest(api, version, HEADER, body)), (error) => error && reject(error));
    });
    return decodeResponse(api, version, frame).body;
  }

  close(): void {
    this.#socket.destroy();
  }

  #received(length: number): true {
    this.#filled += length;
    if (this.#filled >= SIZE_BYTES && this.#filled === SIZE_BYTES + this.#space.readInt32BE(0)) {
      this.#pending?.resolve(this.#space.subarray(SIZE_BYTES, this.#filled));
      this.#filled = 0;
    }
    return true;
  }
}
