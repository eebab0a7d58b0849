/** The schema registry's API as Flotilla's own programs use it: over HTTP, over the Kafka port, or within a broker. */
import type { SchemaReference, SchemaSource, SchemaType } from '../std/schema-source.ts';
import { REGISTRY_ERROR, RegistryError } from './registry-error.ts';

export const REGISTRY_CONTENT_TYPE = 'application/vnd.schemaregistry.v1+json';
/** The most schemas that one may refer to, directly or indirectly. */
export const REFERENCES_MAX = 1_000;

export interface RegistryRequest {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE';
  /** Percent-encoded, with its query. */
  readonly path: string;
  readonly body?: Uint8Array | undefined;
}

export interface RegistryReply {
  readonly status: number;
  readonly body: string;
}

export type RegistryTransport = (request: RegistryRequest) => Promise<RegistryReply>;

export interface SchemaJson {
  readonly schema: string;
  /** Absent for Avro in other registries. */
  readonly schemaType?: SchemaType | undefined;
  readonly references?: readonly SchemaReference[] | undefined;
  readonly metadata?: object | undefined;
  readonly ruleSet?: object | undefined;
  readonly guid?: string | undefined;
  readonly id?: number | undefined;
}

export interface VersionJson extends SchemaJson {
  readonly subject: string;
  readonly version: number;
  readonly id: number;
  readonly deleted?: boolean | undefined;
}

export interface CompatibilityJson {
  readonly is_compatible: boolean;
  readonly messages?: readonly string[];
  /** Only from Flotilla's registry. */
  readonly warnings?: readonly string[];
}

export interface SettingsJson {
  /** Empty for the global settings. */
  readonly subject: string;
  readonly compatibility?: string | undefined;
  readonly normalize?: boolean | undefined;
  readonly mode?: string | undefined;
}

/** The body of `POST /flotilla/import`, and the file of `flotilla schemas export`. */
export interface RegistryContent {
  readonly versions: readonly VersionJson[];
  readonly settings: readonly SettingsJson[];
  readonly nextId?: number | undefined;
}

export interface SourceContent extends RegistryContent {
  /** By subject, the fields of its config that this registry does not support. */
  readonly unsupported?: ReadonlyMap<string, readonly string[]>;
}

export interface ImportJson {
  readonly added: number;
  readonly warnings: readonly string[];
}

/** Percent-encodes each part of a path: registryPath`/subjects/${subject}`. */
export function registryPath(texts: TemplateStringsArray, ...parts: readonly (string | number | boolean)[]): string {
  return texts.reduce((path, text, at) => `${path}${encodeURIComponent(parts[at - 1]!)}${text}`);
}

export class RegistryClient {
  readonly #transport: RegistryTransport;

  constructor(transport: RegistryTransport) {
    this.#transport = transport;
  }

  /** Rejects with a {@link RegistryError} if the registry responds with an error. */
  async call<Result>(method: RegistryRequest['method'], path: string, body?: object): Promise<Result> {
    const reply = await this.#transport({ method, path, body: body && Buffer.from(JSON.stringify(body)) });
    const json = parsed(reply.body) as { error_code?: unknown; message?: unknown } | undefined;
    if (reply.status >= 200 && reply.status < 300 && json !== undefined) return json as Result;
    const code = typeof json?.error_code === 'number' ? json.error_code : reply.status;
    const fallback = `The schema registry responded with status ${reply.status}, and not in its usual format`;
    throw new RegistryError(code, typeof json?.message === 'string' ? json.message : fallback);
  }

  /** Undefined if the registry says that it has no such thing. */
  async find<Result>(path: string): Promise<Result | undefined> {
    try {
      return await this.call<Result>('GET', path);
    } catch (error) {
      // A bare 404 comes from a proxy or a wrong URL, and says nothing about a schema.
      if (error instanceof RegistryError && error.status === 404 && error.code !== REGISTRY_ERROR.noRoute)
        return undefined;
      throw error;
    }
  }

  /** By id or GUID. */
  schemaNamed(key: number | string): Promise<SchemaJson | undefined> {
    return this.find(typeof key === 'number' ? `/schemas/ids/${key}` : registryPath`/schemas/guids/${key}`);
  }

  /** Fetches everything that the schema refers to. */
  async sourceOf({ schema, schemaType = 'AVRO', references }: SchemaJson): Promise<SchemaSource> {
    const imports: { name: string; text: string }[] = [];
    const seen = new Set<string>();
    const follow = async (list: SchemaJson['references']): Promise<void> => {
      for (const { name, subject, version } of list ?? []) {
        if (seen.size === seen.add(JSON.stringify([name, subject, version])).size) continue;
        const path = registryPath`/subjects/${subject}/versions/${version}?deleted=${version !== -1}`;
        const found = seen.size > REFERENCES_MAX ? undefined : await this.find<VersionJson>(path);
        if (found === undefined) {
          throw new RegistryError(
            REGISTRY_ERROR.invalidSchema,
            `The reference ${name} is missing: subject ${subject}, version ${version}`,
          );
        }
        await follow(found.references);
        imports.push({ name, text: found.schema });
      }
    };
    await follow(references);
    return { type: schemaType, text: schema, imports };
  }
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text) ?? undefined;
  } catch {
    return undefined;
  }
}
