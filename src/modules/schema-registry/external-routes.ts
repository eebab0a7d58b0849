/**
 * Lets Flotilla's own programs read the registry of schema.registry.url. The broker asks with its own credentials, so
 * it checks the client's permissions itself, and passes on nothing that changes the registry.
 */
import {
  RegistryClient,
  type RegistryTransport,
  registryPath,
  type SchemaJson,
} from '../../admin-api/registry-client.ts';
import { REGISTRY_ERROR, RegistryError } from '../../admin-api/registry-error.ts';
import type { Call } from './routes/call.ts';
import { type Route, Verbatim } from './routes/router.ts';
import { unreadable } from './routes/schema-routes.ts';

export function externalRoutes(transport: RegistryTransport): Route[] {
  const client = new RegistryClient(transport);

  /** The path is built again from its checked parts, so that a subject such as `..` cannot lead to another route. */
  function passed(
    pattern: string,
    check: (call: Call) => unknown,
    filter?: (call: Call, item: never) => boolean,
  ): Route {
    const [method, template] = pattern.split(' ') as ['GET' | 'POST', string];
    const handle = async (call: Call): Promise<unknown> => {
      if (Object.values(call.parts).some((part) => /^\.\.?$/.test(part))) {
        throw new RegistryError(REGISTRY_ERROR.invalidSubject, 'A part of the path cannot be . or ..');
      }
      await check(call);
      const path = `${template.replace(/:(\w+)/g, (_, name: string) => encodeURIComponent(call.parts[name]!))}?${call.query}`;
      if (filter !== undefined) return (await client.call<never[]>(method, path)).filter((item) => filter(call, item));
      const { status, body } = await transport({
        method,
        path,
        body: method === 'POST' ? await call.body() : undefined,
      });
      return new Verbatim(body, status);
    };
    return [pattern, handle];
  }

  async function checkSchema(call: Call): Promise<void> {
    if (call.caller.asker === undefined) return;
    const { guid = '' } = call.parts;
    const id =
      call.parts.id ?? (await client.call<SchemaJson[]>('GET', registryPath`/schemas/guids/${guid}/ids`))[0]?.id;
    const subjects = await client.call<string[]>('GET', registryPath`/schemas/ids/${id ?? -1}/subjects?deleted=true`);
    if (!subjects.some((subject) => call.mayDescribe(subject))) throw unreadable();
  }

  const checkSubject = (call: Call): unknown => call.subjectFor();
  const isOwn = (call: Call, { subject }: { subject: string }): boolean => call.mayDescribe(subject);
  const refuse = (): never => {
    throw new RegistryError(
      REGISTRY_ERROR.notPermitted,
      'This cluster only reads the registry of schema.registry.url. Make the change there',
    );
  };
  return [
    passed('GET /schemas/ids/:id', checkSchema),
    passed('GET /schemas/guids/:guid', checkSchema),
    passed('GET /schemas/ids/:id/versions', () => {}, isOwn),
    passed('GET /schemas', () => {}, isOwn),
    passed(
      'GET /subjects',
      () => {},
      (call, subject: string) => call.mayDescribe(subject),
    ),
    ...['GET /config', 'GET /mode'].flatMap((pattern) => [
      passed(pattern, () => {}),
      passed(`${pattern}/:subject`, checkSubject),
    ]),
    ...['GET /subjects/:subject/versions', 'POST /compatibility/subjects/:subject/versions'].flatMap((pattern) => [
      passed(pattern, checkSubject),
      passed(`${pattern}/:version`, checkSubject),
    ]),
    ...['POST', 'PUT', 'DELETE'].map((method): Route => [`${method} /.*`, refuse]),
  ];
}
