import { describe, expect, test } from 'vitest';
import type { HttpRequest } from '../../std/http.ts';
import { parseBrokerConfig } from '../config/parse-broker-config.ts';
import { rejectUnauthenticated } from './http-access.ts';
import { ownNamesOf, refuseHttpRequest } from './refuse-http-request.ts';

const { config } = parseBrokerConfig(`
  node.id=1
  log.dirs=/data
  controller.quorum.voters=1@127.0.0.1:9192
  http.allowed.hosts=metrics.example.com, Status.example.com
  advertised.listeners=PLAINTEXT://Kafka-1.example.com:9092
`);
const CHROME = 'Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36';
/** curl on the same machine. */
const SCRIPT: HttpRequest = {
  method: 'GET',
  path: '/status',
  isLocal: true,
  host: '127.0.0.1:9292',
  origin: undefined,
  fetchSite: undefined,
  userAgent: 'curl/8.14.1',
  authorization: undefined,
  hasCertificate: false,
  query: '',
  clientHost: '127.0.0.1',
  readBody: async () => undefined,
};
const statusOf = (request: Partial<HttpRequest>) =>
  refuseHttpRequest({ ...SCRIPT, ...request }, ownNamesOf(config))?.status ?? 200;

describe('refuseHttpRequest()', () => {
  test.each([
    '127.0.0.1:9292',
    '[::1]:9292',
    'localhost:9292',
    'localhost',
    'kafka-1',
    'kafka-1.example.com:9292',
    'status.example.com',
    undefined,
  ])('lets a script on this machine use %s', (host) => expect(statusOf({ host })).toBe(200));

  test.each(['evil.example', 'evil.example:9292', '127.0.0.1.evil.example', 'localhost.evil.example', 'a b', ''])(
    'rejects the host name %j, which could belong to a web site',
    (host) => expect(statusOf({ host })).toBe(403),
  );

  test('lets remote scripts use any host name', () => {
    expect(statusOf({ isLocal: false, host: 'metrics.example.org:9292' })).toBe(200);
  });

  test('rejects cross-site requests', () => {
    const page = { userAgent: CHROME };
    expect(statusOf({ ...page, fetchSite: 'cross-site' })).toBe(403);
    for (const origin of ['http://evil.example', 'http://127.0.0.1:3000', 'null']) {
      expect(statusOf({ ...page, origin }), origin).toBe(403);
    }
    const rebound = { ...page, isLocal: false, host: 'evil.example:9292', origin: 'http://evil.example:9292' };
    expect(statusOf({ ...rebound, path: '/scrub/now', method: 'POST' })).toBe(403);
    expect(statusOf({ ...page, origin: 'http://127.0.0.1:9292' })).toBe(200);
  });

  test('starts a scrub for scripts and typed URLs, but not for page subresources', () => {
    const scrub = { path: '/scrub/now' };
    expect(statusOf(scrub)).toBe(200);
    expect(statusOf({ ...scrub, method: 'POST' })).toBe(200);
    expect(statusOf({ ...scrub, userAgent: CHROME, fetchSite: 'none' })).toBe(200);
    expect(statusOf({ ...scrub, userAgent: CHROME, fetchSite: 'same-site' })).toBe(403);
    expect(statusOf({ ...scrub, userAgent: CHROME, isLocal: false, host: '10.0.0.5:9292' })).toBe(403);
  });

  test('serves everything else by GET only', () => {
    expect(statusOf({ method: 'POST' })).toBe(405);
  });

  test('names only methods that the path supports', () => {
    const replyTo = (path: string) => refuseHttpRequest({ ...SCRIPT, method: 'PUT', path }, ownNamesOf(config));
    expect(replyTo('/status')).toMatchObject({ status: 405, body: '/status supports only GET\n' });
    expect(replyTo('/scrub/now')).toMatchObject({ status: 405, body: '/scrub/now supports only GET and POST\n' });
  });

  test.each(['GET', 'POST', 'PUT', 'DELETE'] as const)('leaves %s of an unknown path to the 404', (method) => {
    expect(refuseHttpRequest({ ...SCRIPT, method, path: '/topics/orders' }, ownNamesOf(config))).toBeUndefined();
  });
});

describe('rejectUnauthenticated()', () => {
  const base = 'node.id=1\nlog.dirs=/data\ncontroller.quorum.voters=1@127.0.0.1:9192\n';
  const tls =
    'http.security.protocol=SSL\nssl.keystore.location=/k\nssl.truststore.location=/t\nssl.client.auth=required\n';
  const status = (properties: string, request: Partial<HttpRequest>) =>
    rejectUnauthenticated({ ...SCRIPT, ...request }, parseBrokerConfig(base + properties).config)?.status ?? 200;

  test('serves only health checks without the configured token or certificate', () => {
    const token = 'http.token=0123456789abcdef\n';
    const authorization = 'Bearer 0123456789abcdef';
    expect(status('', {})).toBe(200);
    expect(status(token, {})).toBe(401);
    expect(status(token, { path: '/readyz' })).toBe(200);
    expect(status(token, { authorization })).toBe(200);
    for (const wrong of ['Bearer 0123456789abcdee', 'Basic 0123456789abcdef', 'Bearer ', '0123456789abcdef']) {
      expect(status(token, { authorization: wrong }), wrong).toBe(401);
    }
    expect(status(token, { hasCertificate: true })).toBe(401);
    expect(status(tls, {})).toBe(401);
    expect(status(tls, { hasCertificate: true })).toBe(200);
    expect(status(tls + token, { authorization })).toBe(200);
  });
});
