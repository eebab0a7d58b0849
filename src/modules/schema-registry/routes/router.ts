import type { RegistryReply } from '../../../admin-api/registry-client.ts';
import { REGISTRY_ERROR, RegistryError } from '../../../admin-api/registry-error.ts';
import type { Log } from '../../../std/log.ts';
import { messageOf } from '../../../std/message-of.ts';
import { errorReply, type Respond } from '../registry-handler.ts';
import { Call } from './call.ts';

/** Each may hold a body of 4 MB until the thread has read it. */
const BODIES_MAX = 64;

/** A response that is text already. */
export class Verbatim {
  readonly reply: RegistryReply;

  constructor(body: string, status = 200) {
    this.reply = { status, body };
  }
}

/** The pattern is a method and a path, in which `:name` stands for one part. The result is sent as JSON. */
export type Route = readonly [pattern: string, handle: (call: Call) => unknown];

export function router(routes: readonly Route[], log: Log): Respond {
  const table = routes.map(([pattern, handle]) => {
    const [method, path] = pattern.split(' ') as [string, string];
    return { method, path: new RegExp(`^/*${path.slice(1).replace(/:(\w+)/g, '(?<$1>[^/]+)')}/?$`), handle };
  });
  const waiting: (() => void)[] = [];
  let bodies = 0;

  /** Requests with a body take turns, and their bodies stay in the socket meanwhile. */
  async function withRoom(work: () => unknown): Promise<unknown> {
    if (bodies < BODIES_MAX) bodies++;
    else await new Promise<void>((resolve) => waiting.push(resolve));
    try {
      return await work();
    } finally {
      const next = waiting.shift();
      if (next === undefined) bodies--;
      else next();
    }
  }

  return async (request, caller) => {
    const [path = '', query = ''] = request.path.split(/\?(.*)/s);
    try {
      const route = table.find((each) => each.method === request.method && each.path.test(path));
      if (route === undefined) {
        const code = table.some((each) => each.path.test(path)) ? REGISTRY_ERROR.wrongMethod : REGISTRY_ERROR.noRoute;
        throw new RegistryError(code, `The registry has no route ${request.method.slice(0, 10)} ${path.slice(0, 200)}`);
      }
      const parts = Object.entries(route.path.exec(path)!.groups ?? {}).map(([name, part]) => [name, decoded(part)]);
      const run = (): unknown => route.handle(new Call(request, caller, Object.fromEntries(parts), query));
      const result = await (route.method === 'POST' || route.method === 'PUT' ? withRoom(run) : run());
      return result instanceof Verbatim ? result.reply : { status: 200, body: JSON.stringify(result) };
    } catch (error) {
      if (error instanceof RegistryError) return errorReply(error);
      log.error(
        { err: error, method: request.method, path: path.slice(0, 200) },
        'A request to the schema registry failed',
      );
      return errorReply(new RegistryError(500, messageOf(error)));
    }
  };
}

function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    throw new RegistryError(REGISTRY_ERROR.badRequest, 'The path is not percent-encoded UTF-8');
  }
}
