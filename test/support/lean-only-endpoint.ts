/** The Raft port of a broker from before grpc-js: it makes and serves every call on the lean path. */
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { CallConnection } from '../../src/raft/grpc/call-connection.ts';
import { ChannelStream } from '../../src/raft/grpc/channel-stream.ts';
import { STATUS } from '../../src/raft/grpc/http2/grpc-status.ts';
import { PeerEndpoint } from '../../src/raft/grpc/peer-endpoint.ts';
import { LINK_PATH } from '../../src/raft/grpc/peer-service.ts';
import type { HostPort } from '../../src/raft/transport.ts';
import type { Timers } from '../../src/std/environment.ts';

const A_LEAN_STREAM = 1;

export class LeanOnlyEndpoint extends PeerEndpoint {
  readonly #server = createServer({ noDelay: true });
  readonly #sockets = new Set<Socket>();

  constructor(timers: Timers) {
    super({}, timers);
    this.#server.on('connection', (socket) => {
      this.#sockets.add(socket);
      const connection = new CallConnection(() => socket, timers);
      connection.onOpened = (path) => {
        if (path === LINK_PATH) this.onLink(new ChannelStream(connection));
        else connection.part({ code: STATUS.unimplemented, details: `There is no method ${path}` });
      };
    });
  }

  override async listen({ host, port }: HostPort): Promise<number> {
    await once(this.#server.listen(port, host), 'listening');
    return (this.#server.address() as AddressInfo).port;
  }

  override openStream(address: HostPort): ChannelStream {
    return super.openStream(address, A_LEAN_STREAM);
  }

  override close(): void {
    super.close();
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }
}
