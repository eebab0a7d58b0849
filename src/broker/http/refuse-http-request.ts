/**
 * The HTTP listener is unauthenticated by default, so web pages must not reach it through a browser:
 *
 *     Origin, Sec-Fetch-Site   reveal a cross-site request
 *     Host                     reveals DNS rebinding
 *
 * Scripts send neither of the first two. Remote scripts may use any Host, since a broker cannot know all its names.
 */
import type { HttpReply, HttpRequest } from '../../std/http.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { HTTP_ROUTES } from './http-routes.ts';

const STARTS_WORK: ReadonlySet<string> = new Set(['/scrub/now']);

/** Returns undefined if the request is allowed. */
export function refuseHttpRequest(request: HttpRequest, ownNames: ReadonlySet<string>): HttpReply | undefined {
  const { method, path } = request;
  const problem = foreignSiteProblem(request, ownNames);
  if (problem !== undefined) return refusal(403, problem);
  const methods = HTTP_ROUTES.get(path);
  // An unknown path gets 404 later, whatever the method.
  if (methods?.includes(method) === false) return refusal(405, `${path} supports only ${methods.join(' and ')}`);
  if (STARTS_WORK.has(path) && method === 'GET' && isPartOfPage(request))
    return refusal(403, `Browsers must use POST for ${path}`);
  return undefined;
}

export function foreignSiteProblem(
  { isLocal, host, origin, fetchSite }: HttpRequest,
  ownNames: ReadonlySet<string>,
): string | undefined {
  if (fetchSite === 'cross-site' || (origin !== undefined && siteOf(origin)?.host !== siteOf(`http://${host}`)?.host)) {
    return 'Cross-site requests are not allowed';
  }
  if (host === undefined || !(isLocal || origin !== undefined) || isOwnName(host, ownNames)) return undefined;
  return `Host "${host}" is not allowed: use the broker's IP address, or add the name to http.allowed.hosts`;
}

export function ownNamesOf(config: BrokerConfig): ReadonlySet<string> {
  const addresses = [
    config['http.listener'],
    ...config.listeners,
    ...config.advertised,
    config.raftAdvertised,
    config['schema.registry.listener'] ?? [],
  ].flat();
  return new Set([...addresses.map(({ host }) => host.toLowerCase()), ...config['http.allowed.hosts']]);
}

/** True for IP addresses and for names that no web site can have: localhost, unqualified or configured. */
function isOwnName(host: string, ownNames: ReadonlySet<string>): boolean {
  const name = siteOf(`http://${host}`)?.hostname.replace(/\.$/, '');
  if (name === undefined) return false;
  const isAddress = name.startsWith('[') || /^\d+\.\d+\.\d+\.\d+$/.test(name);
  return isAddress || !name.includes('.') || name.endsWith('.localhost') || ownNames.has(name);
}

/** Pages load subresources by GET without Origin. Over plain HTTP, only User-Agent reveals the browser. */
function isPartOfPage({ fetchSite, userAgent }: HttpRequest): boolean {
  if (fetchSite !== undefined) return fetchSite !== 'none' && fetchSite !== 'same-origin';
  return userAgent?.startsWith('Mozilla/') === true;
}

function siteOf(url: string): URL | undefined {
  return URL.canParse(url) ? new URL(url) : undefined;
}

function refusal(status: number, why: string): HttpReply {
  return { status, contentType: 'text/plain', body: `${why}\n` };
}
