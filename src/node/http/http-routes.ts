/** Connection pools by server: direct, or through the proxy that the environment selects. */
import { Agent as PlainAgent } from 'node:http';
import { Agent as SecureAgent } from 'node:https';
import type { SecureContext } from 'node:tls';
import type { HttpOrigin } from './http-exchange.ts';

export interface HttpRoutesOptions {
  /** Per server. */
  readonly connectionsMax: number;
  /** The CAs to trust; undefined: Node's. */
  readonly secureContext?: SecureContext | undefined;
}

export interface HttpRoute {
  readonly agent: PlainAgent;
  readonly isProxied: boolean;
}

const PROXY_VARIABLES = ['http_proxy', 'https_proxy', 'all_proxy'].flatMap((name) => [name, name.toUpperCase()]);

export class HttpRoutes {
  readonly #options: HttpRoutesOptions;
  readonly #routes = new Map<string, HttpRoute>();

  constructor(options: HttpRoutesOptions) {
    this.#options = options;
  }

  async to({ protocol, hostname, port }: HttpOrigin): Promise<HttpRoute> {
    const url = `${protocol}//${hostname.includes(':') ? `[${hostname}]` : hostname}${port ? `:${port}` : ''}`;
    const mayBeProxied = !this.#routes.has(url) && PROXY_VARIABLES.some((name) => process.env[name]);
    const library = mayBeProxied ? await import('./proxy-agent.ts') : undefined;
    const known = this.#routes.get(url);
    if (known !== undefined) return known;
    const { connectionsMax: maxSockets, secureContext } = this.#options;
    const options = { keepAlive: true, maxSockets, ...(secureContext && { secureContext }) };
    const proxied = library?.proxyAgent(url, options);
    const agent = proxied ?? (protocol === 'https:' ? new SecureAgent(options) : new PlainAgent(options));
    const route = { agent, isProxied: proxied !== undefined };
    this.#routes.set(url, route);
    return route;
  }

  close(): void {
    for (const { agent } of this.#routes.values()) agent.destroy();
  }
}
