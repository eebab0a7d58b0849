/** An HTTP proxy on a loopback port. Whatever host a request names, it goes to that port on loopback. */
import { createServer, request as forward, type Server } from 'node:http';
import { type AddressInfo, connect, type Socket } from 'node:net';

export class FakeProxy {
  readonly url: string;
  /** `METHOD HOST:PORT` */
  readonly requests: string[] = [];
  authorization: string | undefined;
  isFrozen = false;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();

  private constructor(server: Server) {
    this.#server = server;
    this.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    server.on('connection', (socket) => this.#sockets.add(socket));
    server.on('request', (request, response) => {
      const { method, headers } = request;
      const { host, port, pathname, search } = new URL(request.url!);
      this.requests.push(`${method} ${host}`);
      this.authorization = headers['proxy-authorization'];
      const onward = forward({ host: '127.0.0.1', port, method, path: pathname + search, headers }, (answer) => {
        answer.pipe(response.writeHead(answer.statusCode!, answer.headers));
      });
      request.pipe(onward.on('error', () => response.destroy()));
    });
    server.on('connect', ({ url = '', headers }, socket) => {
      this.requests.push(`CONNECT ${url}`);
      this.authorization = headers['proxy-authorization'];
      socket.on('error', () => undefined);
      if (this.isFrozen) return;
      const onward = connect(Number(url.split(':').at(-1)), '127.0.0.1', () => socket.write('HTTP/1.1 200 OK\r\n\r\n'));
      this.#sockets.add(onward.on('error', () => socket.destroy()));
      socket.pipe(onward).pipe(socket);
    });
  }

  static async start(): Promise<FakeProxy> {
    const server = createServer();
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    return new FakeProxy(server);
  }

  async close(): Promise<void> {
    for (const socket of this.#sockets) socket.destroy();
    await new Promise((resolve) => this.#server.close(resolve));
  }
}
