/** {@link HttpClient} on Node: connections are kept and shared, answers have a largest size. */
import type { SecureContext } from 'node:tls';
import type { HttpClient, HttpClientReply, HttpClientRequest } from '../../std/http-client.ts';
import { Deadline } from './deadline.ts';
import { exchange, originOf } from './http-exchange.ts';
import { HttpRoutes } from './http-routes.ts';

const CONNECTIONS_MAX = 16;
const REPLY_BYTES_MAX = 256 * 1024 * 1024;

export class NodeHttpClient implements HttpClient {
  readonly #routes: HttpRoutes;

  /** `secureContext`: the CAs to trust, in the place of Node's. */
  constructor({ secureContext }: { readonly secureContext?: SecureContext | undefined } = {}) {
    this.#routes = new HttpRoutes({ connectionsMax: CONNECTIONS_MAX, secureContext });
  }

  async send({ method, url, headers, body, timeoutMs }: HttpClientRequest): Promise<HttpClientReply> {
    const address = new URL(url);
    const origin = originOf(address);
    const route = await this.#routes.to(origin);
    const deadline = new Deadline(timeoutMs, { isFixed: true });
    try {
      const answer = await exchange({
        origin,
        method,
        path: address.pathname + address.search,
        headers,
        body: body === undefined ? [] : [body],
        ...route,
        idleMs: timeoutMs,
        deadline,
        answerBytesMax: REPLY_BYTES_MAX,
      });
      const texts = Object.entries(answer.headers).map(([name, value]) => [name, String(value)]);
      return { ...answer, headers: Object.fromEntries(texts) };
    } finally {
      deadline.cancel();
    }
  }

  /** Ends connections that wait for further requests. */
  close(): void {
    this.#routes.close();
  }
}
