/** The other end is @grpc/grpc-js as it is installed, with its own limits: 16 KB frames, 64 KB windows. */

import { create } from '@bufbuild/protobuf';
import {
  type ChannelOptions,
  Client,
  credentials,
  Server,
  ServerCredentials,
  type ServerDuplexStream,
  type ServerUnaryCall,
  type sendUnaryData,
  status,
} from '@grpc/grpc-js';
import { afterEach, describe, expect, it } from 'vitest';
import { BROKER_TLS } from '../../../test/fixtures/peer-certificates.ts';
import type { Timers } from '../../std/environment.ts';
import { MESSAGE_BYTES_MAX } from '../transport.ts';
import { decodeFrame, encodeFrame, type IncomingFrame, isPayload, type OutgoingFrame } from './frame-codec.ts';
import { HelloRefusedError } from './hello-refused-error.ts';
import { type HelloRequest, HelloRequestSchema, type HelloResponse, HelloResponseSchema } from './peer_pb.ts';
import { PeerEndpoint } from './peer-endpoint.ts';
import {
  decodeHelloRequest,
  decodeHelloResponse,
  encodeHelloRequest,
  encodeHelloResponse,
  HELLO_PATH,
  LINK_PATH,
} from './peer-service.ts';

const timers: Timers = {
  after(delayMs, callback) {
    const timer = setTimeout(callback, delayMs);
    return { cancel: () => clearTimeout(timer) };
  },
  soon: (callback) => void setImmediate(callback),
};
const OPTIONS: ChannelOptions = { 'grpc.max_receive_message_length': -1, 'grpc.max_send_message_length': -1 };
const SERVICE = {
  hello: {
    path: HELLO_PATH,
    requestStream: false,
    responseStream: false,
    requestSerialize: encodeHelloRequest,
    requestDeserialize: decodeHelloRequest,
    responseSerialize: encodeHelloResponse,
    responseDeserialize: decodeHelloResponse,
  },
  link: {
    path: LINK_PATH,
    requestStream: true,
    responseStream: true,
    requestSerialize: encodeFrame,
    requestDeserialize: decodeFrame,
    responseSerialize: encodeFrame,
    responseDeserialize: decodeFrame,
  },
};
const SIZES = [0, 1, 100, 16_384, 65_535, 70_000, 1_000_000, MESSAGE_BYTES_MAX, 5];
const payload = (length: number): Uint8Array => Buffer.alloc(length, `${length}.`);

/** Resolves after one payload per size. Each must match the one that was sent. */
function echoes(onFrame: (take: (frame: IncomingFrame) => void) => void): Promise<void> {
  let received = 0;
  return new Promise((resolve, reject) => {
    onFrame((frame) => {
      const expected = payload(SIZES[received++]!);
      if (!isPayload(frame) || Buffer.compare(frame, expected) !== 0) reject(new Error(`Echo ${received} is wrong`));
      if (received === SIZES.length) resolve();
    });
  });
}

describe.each([
  ['', {}, credentials.createInsecure(), ServerCredentials.createInsecure()],
  [
    ' over mutual TLS',
    { tls: BROKER_TLS, brokerHosts: ['127.0.0.1'] },
    credentials.createSsl(BROKER_TLS.ca, BROKER_TLS.key, BROKER_TLS.cert),
    ServerCredentials.createSsl(BROKER_TLS.ca, [{ cert_chain: BROKER_TLS.cert, private_key: BROKER_TLS.key }], true),
  ],
])('grpc-js%s', (_, security, clientCredentials, serverCredentials) => {
  const endings: (() => void)[] = [];
  afterEach(() => {
    for (const end of endings.splice(0)) end();
  });
  const endpoint = (): PeerEndpoint => {
    const created = new PeerEndpoint(security, timers);
    endings.push(() => created.close());
    return created;
  };

  describe('as the server', () => {
    const serve = async (): Promise<{ host: string; port: number }> => {
      const server = new Server(OPTIONS);
      server.addService(SERVICE, {
        hello: ({ request }: ServerUnaryCall<HelloRequest, HelloResponse>, answer: sendUnaryData<HelloResponse>) => {
          if (request.targetBrokerId === 1) answer(null, create(HelloResponseSchema, { presence: { brokerId: 7 } }));
          else answer({ code: status.FAILED_PRECONDITION, details: 'Nicht für mich: 100 %' });
        },
        link: (call: ServerDuplexStream<IncomingFrame, OutgoingFrame>) => {
          call.on('data', (frame: Uint8Array) => call.write([frame]));
          call.on('end', () => call.end());
        },
      });
      const port = await new Promise<number>((resolve, reject) =>
        server.bindAsync('127.0.0.1:0', serverCredentials, (error, bound) =>
          error === null ? resolve(bound) : reject(error),
        ),
      );
      endings.push(() => server.forceShutdown());
      return { host: '127.0.0.1', port };
    };

    it.each([
      ['grpc-js', 0],
      ['the lean path', 1],
    ])('echoes messages of all sizes from %s', async (_path, number) => {
      const stream = endpoint().openStream(await serve(), number);
      stream.trust();
      const received = echoes((take) => {
        stream.onFrame = take;
      });
      let written = 0;
      for (const size of SIZES) stream.write([payload(size)], () => written++);
      await received;
      expect(written).toBe(SIZES.length);
      const ended = new Promise<string>((resolve) => {
        stream.onEnd = resolve;
      });
      expect(stream.ended).toBe(false);
      stream.destroy();
      expect(await Promise.race([ended, Promise.resolve('silent')])).toBe('silent');
    });

    it('returns the response to Hello, or the reason for its rejection', async () => {
      const address = await serve();
      const ask = (targetBrokerId: number) =>
        endpoint().hello(address, create(HelloRequestSchema, { targetBrokerId }), 10_000);
      expect((await ask(1)).presence?.brokerId).toBe(7);
      await expect(ask(2)).rejects.toThrow(new HelloRefusedError('Nicht für mich: 100 %'));
    });
  });

  describe('as the client', () => {
    const connect = async (served: PeerEndpoint): Promise<Client> => {
      const port = await served.listen({ host: '127.0.0.1', port: 0 });
      // grpc-js would send the IP address as the server's name, which Node rejects.
      const options = { ...OPTIONS, 'grpc.ssl_target_name_override': 'localhost' };
      const client = new Client(`127.0.0.1:${port}`, clientCredentials, options);
      endings.push(() => client.close());
      return client;
    };

    it('gets messages of all sizes back', async () => {
      const served = endpoint();
      served.onLink = (stream) => {
        stream.trust();
        stream.onFrame = (frame) => {
          if (isPayload(frame)) stream.write([frame]);
        };
      };
      const client = await connect(served);
      const { path, requestSerialize, responseDeserialize } = SERVICE.link;
      const call = client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize);
      call.on('error', () => {});
      const received = echoes((take) => call.on('data', take));
      for (const size of SIZES) call.write([payload(size)]);
      await received;
      call.cancel();
    });

    it('gets responses to consecutive Hello calls, and the reason for a rejection', async () => {
      const served = endpoint();
      const client = await connect(served);
      const { path, requestSerialize, responseDeserialize } = SERVICE.hello;
      const ask = (method = path) =>
        new Promise((resolve) => {
          const request = create(HelloRequestSchema, { targetBrokerId: 1 });
          client.makeUnaryRequest(method, requestSerialize, responseDeserialize, request, (error, response) =>
            resolve(error === null ? response?.presence?.brokerId : [error.code, error.details]),
          );
        });
      expect(await ask()).toEqual([status.FAILED_PRECONDITION, 'The broker is starting']);
      served.onHello = () => create(HelloResponseSchema, { presence: { brokerId: 7 } });
      for (let round = 0; round < 3; round++) expect(await ask()).toBe(7);
      expect(await ask('/other/Method')).toEqual([status.UNIMPLEMENTED, expect.stringContaining('/other/Method')]);
    });
  });
});
