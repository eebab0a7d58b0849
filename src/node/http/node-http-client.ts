/** An {@link HttpClient} with pooled connections and a response size limit. */
import type { SecureContext } from 'node:tls';
import type { HttpClient, HttpClientReply, HttpClientRequest } from '../../std/http-client.ts';
import { Deadline } from './deadline.ts';
import { exchange, originOf } from './http-exchange.ts';
import { HttpRoutes } from './http-routes.ts';

const CONNECTIONS_MAX = 16;
const REPLY_BYTES_MAX = 256 * 1024 * 1024;

export class NodeHttpClient implements HttpClient {
  readonly #routes: HttpRoutes;

  /** `secureContext` replaces Node's default CAs. */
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

  /** Closes the pooled connections. */
  close(): void {
    this.#routes.close();
  }
}
