/** Rejects requests from other sites: DNS rebinding by checking Host, and CSRF by checking Origin. */
import type { MiddlewareHandler } from 'hono';

/** Hosts that DNS rebinding cannot use. */
const OWN_HOST = /^(localhost|\d+\.\d+\.\d+\.\d+|\[[\da-f:.]+\])(:\d+)?$/;

/** `urls` are the console's public URLs, such as that of a proxy. */
export function refuseForeign(urls: readonly URL[]): MiddlewareHandler {
  return async (c, next) => {
    const host = c.req.header('host')?.toLowerCase() ?? '';
    if (!OWN_HOST.test(host) && !urls.some((url) => url.host === host)) {
      return c.text(
        `Host ${host} is not allowed. If it is the console's name, start the console with --url http://${host}`,
        403,
      );
    }
    if (c.req.method === 'GET' || c.req.method === 'HEAD') return next();
    const origin = c.req.header('origin');
    if (origin !== undefined && origin !== `http://${host}` && !urls.some((url) => url.origin === origin)) {
      return c.text(
        `Origin ${origin} is not allowed. If it is the console's address, start the console with --url ${origin}`,
        403,
      );
    }
    // Forms cannot send this type, and cross-origin scripts need a preflight request for it.
    if (c.req.header('content-type')?.split(';')[0] !== 'application/json')
      return c.text('Content-Type must be application/json', 415);
    return next();
  };
}
