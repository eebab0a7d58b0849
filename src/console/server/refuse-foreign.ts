/**
 * Keeps other sites that are open in the same browser away from the console. They could let their own name point at
 * this machine, which shows in Host, or send requests from their pages, which shows in Origin.
 */
import type { MiddlewareHandler } from 'hono';

/** Nobody else can make these point here. */
const OWN_HOST = /^(localhost|\d+\.\d+\.\d+\.\d+|\[[\da-f:.]+\])(:\d+)?$/;

/** `urls`: the addresses with names under which the console is reached, such as that of a proxy. */
export function refuseForeign(urls: readonly URL[]): MiddlewareHandler {
  return async (c, next) => {
    const host = c.req.header('host')?.toLowerCase() ?? '';
    if (!OWN_HOST.test(host) && !urls.some((url) => url.host === host)) {
      return c.text(
        `The console does not answer as ${host}. If that is its name, start it with --url http://${host}`,
        403,
      );
    }
    if (c.req.method === 'GET' || c.req.method === 'HEAD') return next();
    const origin = c.req.header('origin');
    if (origin !== undefined && origin !== `http://${host}` && !urls.some((url) => url.origin === origin)) {
      return c.text(
        `Pages of ${origin} may not use the console. If that is its address, start it with --url ${origin}`,
        403,
      );
    }
    // No form can send this type, and no script of another site without asking first.
    if (c.req.header('content-type')?.split(';')[0] !== 'application/json')
      return c.text('Content-Type has to be application/json', 415);
    return next();
  };
}
