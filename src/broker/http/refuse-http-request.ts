/**
 * Who may ask a broker over HTTP. The port has no login, so a web page that is open on the machine, or anywhere in the network, must not get to it through the browser that shows it:
 *
 *     Origin, Sec-Fetch-Site   a page of another site asks
 *     Host                     the page's own name was made to lead here (DNS rebinding)
 *
 * Scripts send none of the first two. Over the network they may use any name that leads here: a broker does not know them all.
 */
import type { HttpReply, HttpRequest } from '../../std/http.ts';
import type { BrokerConfig } from '../config/broker-config.ts';

/** Paths that make the broker do something. */
const STARTS_WORK: ReadonlySet<string> = new Set(['/scrub/now']);

/** Undefined if the request may be answered. */
export function refuseHttpRequest(request: HttpRequest, ownNames: ReadonlySet<string>): HttpReply | undefined {
  const { method, path, isLocal, host, origin, fetchSite } = request;
  if (fetchSite === 'cross-site' || (origin !== undefined && siteOf(origin)?.host !== siteOf(`http://${host}`)?.host)) {
    return refusal(403, 'Web pages of other sites are not answered');
  }
  if (host !== undefined && (isLocal || origin !== undefined) && !isOwnName(host, ownNames)) {
    return refusal(403, `"${host}" is no name of this broker: use its address, or add the name to http.allowed.hosts`);
  }
  if (!STARTS_WORK.has(path)) return method === 'GET' ? undefined : refusal(405, `Only GET is served for ${path}`);
  if (method === 'GET' && isPartOfPage(request)) return refusal(403, `A browser has to POST ${path}`);
  return undefined;
}

/** Names with a domain that are the broker's. */
export function ownNamesOf(config: BrokerConfig): ReadonlySet<string> {
  const addresses = [config['http.listener'], ...config.listeners, ...config.advertised, config.raftAdvertised];
  return new Set([...addresses.map(({ host }) => host.toLowerCase()), ...config['http.allowed.hosts']]);
}

/** An address, or a name that no web site can have: one of this machine, without a domain, or configured. */
function isOwnName(host: string, ownNames: ReadonlySet<string>): boolean {
  const name = siteOf(`http://${host}`)?.hostname.replace(/\.$/, '');
  if (name === undefined) return false;
  const isAddress = name.startsWith('[') || /^\d+\.\d+\.\d+\.\d+$/.test(name);
  return isAddress || !name.includes('.') || name.endsWith('.localhost') || ownNames.has(name);
}

/** Pages load images and the like with GET, without an Origin. Towards plain HTTP browsers say nothing of the site either, but always what they are. */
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
