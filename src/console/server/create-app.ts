/**
 * The console's routes. They serve its own pages and are not a public API.
 *
 *     GET  /PAGE               the page, with its first frame or the method of login in it
 *     GET  /assets/FILE
 *     POST /api/login, /api/logout
 *     POST /api/NAME           one of ACTIONS
 *     POST /api/stream/NAME    one of STREAMS, as lines of JSON
 */
import { gzipSync } from 'node:zlib';
import { type Context as Exchange, Hono } from 'hono';
import { bodyLimit } from 'hono/body-limit';
import { deleteCookie, getCookie, setCookie } from 'hono/cookie';
import { HTTPException } from 'hono/http-exception';
import { secureHeaders } from 'hono/secure-headers';
import { stream } from 'hono/streaming';
import { getMimeType } from 'hono/utils/mime';
import * as v from 'valibot';
import type { Timers } from '../../std/environment.ts';
import { Secret } from '../../std/secret.ts';
import { type Action, NAME, PartialChange } from '../actions/action.ts';
import { ACTIONS } from '../actions/actions.ts';
import { STREAMS } from '../actions/streams.ts';
import type { Context, Settings } from '../context.ts';
import { parseLink } from '../links.ts';
import { sentenceOf } from '../sentence-of.ts';
import { firstFrame } from '../views/frame.ts';
import { viewOf } from '../views/views.ts';
import { fieldName } from './field-name.ts';
import { refuseForeign } from './refuse-foreign.ts';
import { SESSION_MS, type Session, type Sessions } from './sessions.ts';

export interface AppOptions {
  readonly settings: Settings;
  readonly sessions: Sessions;
  readonly timers: Timers;
  readonly urls: readonly URL[];
  /** The build output of `web/`, by path. */
  readonly files: ReadonlyMap<string, string>;
  /** Called for each change made through the console. */
  log(entry: { readonly user: string | undefined; readonly change: string }): void;
}

const BODY_BYTES_MAX = 4_000_000;
const REQUESTS_OF_SESSION_MAX = 256;
const FRAME_SLOT = 'id="frame">';
const SECRET = v.pipe(v.string('Must be a string'), v.maxLength(4096));
const LOGIN = v.object({ user: NAME, password: SECRET });
const LINK_LOGIN = v.object({ token: SECRET });
const SELF = ["'self'"];
const NONE = ["'none'"];
const CONTENT_POLICY = {
  defaultSrc: NONE,
  scriptSrc: SELF,
  styleSrc: SELF,
  connectSrc: SELF,
  imgSrc: ['data:'],
  baseUri: NONE,
  formAction: NONE,
  frameAncestors: NONE,
};

export function createApp({ settings, sessions, timers, urls, files, log }: AppOptions): Hono {
  const sessionOf = (c: Exchange): Session | undefined => sessions.find(getCookie(c, cookieName(c)));

  async function within<T>(c: Exchange, session: Session, work: (context: Context) => Promise<T>): Promise<T> {
    if (session.requests.size >= REQUESTS_OF_SESSION_MAX) throw refusal(429, 'Too many concurrent requests');
    const request = new AbortController();
    session.requests.add(request);
    if (c.req.raw.signal.aborted) request.abort();
    c.req.raw.signal.addEventListener('abort', () => request.abort());
    try {
      return await work({ ...session.access, settings, timers, signal: request.signal });
    } finally {
      session.requests.delete(request);
      request.abort();
    }
  }

  async function admit<Output>(c: Exchange, table: Readonly<Record<string, Action<unknown, Output>>>) {
    const session = sessionOf(c);
    if (session === undefined) throw refusal(401, 'Log in first');
    const name = c.req.param('name')!;
    if (!Object.hasOwn(table, name)) throw refusal(404, `The console has no action ${name}. Reload the page`);
    const action = table[name]!;
    if (action.isChange && settings.isReadOnly) throw refusal(403, 'This console was started with --read-only');
    return { session, action, input: await inputOf(c, action.input) };
  }

  async function logIn(c: Exchange): Promise<string> {
    if (sessions.method === 'token') return sessions.logInByLink((await inputOf(c, LINK_LOGIN)).token.trim());
    const { user, password } = await inputOf(c, LOGIN);
    return sessions.logIn({ user, password: new Secret(password) });
  }

  const app = new Hono();
  app.onError((error, c) => c.text(sentenceOf(error), error instanceof HTTPException ? error.status : 422));
  app.use(
    secureHeaders({
      contentSecurityPolicy: CONTENT_POLICY,
      strictTransportSecurity: false,
      referrerPolicy: 'same-origin',
    }),
  );
  app.use(refuseForeign(urls));
  app.post('*', bodyLimit({ maxSize: BODY_BYTES_MAX, onError: (c) => c.text('A request cannot exceed 4 MB', 413) }));

  app.post('/api/login', async (c) => {
    const token = await logIn(c);
    const secure = c.req.header('origin')?.startsWith('https:') === true;
    setCookie(c, cookieName(c), token, { httpOnly: true, sameSite: 'Lax', secure, maxAge: SESSION_MS / 1000 });
    return c.json({});
  });

  app.post('/api/logout', (c) => {
    sessions.logOut(deleteCookie(c, cookieName(c)));
    return c.json({});
  });

  app.post('/api/stream/:name', async (c) => {
    const { session, action, input } = await admit<AsyncIterable<unknown>>(c, STREAMS);
    c.header('content-type', 'application/x-ndjson');
    // Disables buffering in proxies.
    c.header('x-accel-buffering', 'no');
    return stream(c, (lines) =>
      within(c, session, async (context) => {
        for await (const item of action.run(input, context)) {
          if (context.signal.aborted || sessionOf(c) === undefined) break;
          await lines.writeln(JSON.stringify({ item }));
        }
      }).catch(async (error: Error) => void (await lines.writeln(JSON.stringify({ error: sentenceOf(error) })))),
    );
  });

  app.post('/api/:name', async (c) => {
    const { session, action, input } = await admit<unknown>(c, ACTIONS);
    const answer = await within(c, session, async (context) => action.run(input, context)).catch((error) => {
      if (error instanceof PartialChange) log({ user: session.access.user, change: error.message });
      throw error;
    });
    if (action.isChange) {
      const { user, client, watch } = session.access;
      log({ user, change: `${answer}` });
      watch.journal.note(client.clock.wallMs(), `${answer}`);
      await watch.refresh();
    }
    return c.json(answer);
  });

  const gzipped = new Map([...files].map(([path, text]) => [path, new Uint8Array(gzipSync(text))]));
  app.get('/assets/*', (c) => {
    const takesGzip = c.req.header('accept-encoding')?.includes('gzip');
    const file = (takesGzip ? gzipped : files).get(c.req.path.slice(1));
    if (file === undefined) return c.notFound();
    if (takesGzip) c.header('content-encoding', 'gzip');
    return c.body(file, 200, {
      vary: 'accept-encoding',
      'content-type': getMimeType(c.req.path)!,
      'cache-control': 'max-age=31536000, immutable',
    });
  });

  app.get('*', async (c) => {
    const { pathname, search } = new URL(c.req.url);
    const href = pathname + search;
    const session = sessionOf(c);
    const frame =
      session === undefined ? sessions.method : await within(c, session, (context) => firstFrame(href, context));
    // Escape "<", so that a name from the cluster cannot close the script element.
    const json = JSON.stringify(frame).replaceAll('<', '\\u003c');
    const page = files.get('index.html')!.replace(FRAME_SLOT, () => FRAME_SLOT + json);
    return c.html(page, viewOf(parseLink(href).page) === undefined ? 404 : 200, { 'cache-control': 'no-store' });
  });
  return app;
}

/** Cookies are shared across the ports of a host, so with one name two consoles would log each other out. */
function cookieName(c: Exchange): string {
  return `flotilla${new URL(c.req.url).port}`;
}

async function inputOf<Input>(c: Exchange, schema: v.GenericSchema<Input>): Promise<Input> {
  const parsed = v.safeParse(schema, await c.req.json().catch(() => undefined), { abortEarly: true });
  if (parsed.success) return parsed.output;
  const field = v.getDotPath(parsed.issues[0]);
  throw refusal(
    400,
    field === null ? 'The request must be a JSON object' : `${fieldName(field)}: ${parsed.issues[0].message}`,
  );
}

function refusal(status: HTTPException['status'], message: string): HTTPException {
  return new HTTPException(status, { message });
}
