/** Loaded only where the environment names a proxy. */
import type { Agent } from 'node:http';
import type { AgentOptions } from 'node:https';
import type { Socket } from 'node:net';
import { checkServerIdentity, type PeerCertificate } from 'node:tls';
import { HttpProxyAgent } from 'http-proxy-agent';
import { HttpsProxyAgent } from 'https-proxy-agent';
import { getProxyForUrl } from 'proxy-from-env';
import { ObjectStoreError } from '../../std/object-store.ts';
import { nodeTimers } from '../node-time.ts';

const CONNECT_MS = 30_000;

/** Undefined: `url` is reached directly. */
export function proxyAgent(url: string, options: AgentOptions): Agent | undefined {
  const proxy = getProxyForUrl(url);
  if (proxy === '') return undefined;
  if (!/^https?:\/\//i.test(proxy) || !URL.canParse(proxy)) {
    // The value may hold a password.
    const variables = url.startsWith('https:') ? 'HTTPS_PROXY or ALL_PROXY' : 'HTTP_PROXY or ALL_PROXY';
    const allowed = 'http://[USER:PASSWORD@]HOST:PORT, or the same with https';
    throw new ObjectStoreError('refused', `${variables} is not the address of an HTTP proxy. Allowed: ${allowed}`);
  }
  // Many proxies open tunnels to port 443 only, so plain requests are forwarded instead.
  return url.startsWith('https:') ? new TunnelAgent(proxy, options) : new HttpProxyAgent(proxy, options);
}

class TunnelAgent extends HttpsProxyAgent<string> {
  constructor(proxy: string, options: AgentOptions) {
    super(proxy, options);
    // The library would use it for the connection to the proxy alone.
    Object.assign(this.options, { secureContext: options.secureContext });
  }

  /** The library has no connect timeout, and each wait for a frozen proxy would use up a connection. */
  override async connect(...[request, options]: Parameters<HttpsProxyAgent<string>['connect']>): Promise<Socket> {
    const controller = new AbortController();
    const timer = nodeTimers.after(CONNECT_MS, () => controller.abort());
    Object.assign(this.connectOpts, { signal: controller.signal });
    try {
      // For a server with an IP address, the library would check the certificate against "localhost".
      const check = (_: string, certificate: PeerCertificate) => checkServerIdentity(options.host!, certificate);
      return await super.connect(request, { ...options, ...{ checkServerIdentity: check } });
    } finally {
      timer.cancel();
    }
  }
}
