/** One request to the registry, with its parameters and the client's permissions. */

import { REGISTRY_ERROR, RegistryError } from '../../../admin-api/registry-error.ts';
import { denial, type NeededRight, onSubject } from '../../../broker/cluster/schemas/schema-rights.ts';
import type { Caller } from '../../../broker/http/http-clients.ts';
import { TOPIC } from '../../../broker/security/rights.ts';
import { COMMAND_BYTES_MAX } from '../../../kafka-protocol/command-api.ts';
import { SCHEMA_ID_MAX } from '../../../std/schema-source.ts';
import { sizeText } from '../../../std/size-text.ts';
import type { IncomingRequest } from '../registry-handler.ts';
import { subjectName } from '../subject-name.ts';

export class Call {
  readonly request: IncomingRequest;
  readonly caller: Caller;
  readonly query: URLSearchParams;
  /** The decoded parts of the path that the route's pattern names. */
  readonly parts: Readonly<Record<string, string>>;

  constructor(request: IncomingRequest, caller: Caller, parts: Call['parts'], query: string) {
    this.request = request;
    this.caller = caller;
    this.parts = parts;
    this.query = new URLSearchParams(query);
  }

  get subject(): string {
    return subjectName(this.parts.subject);
  }

  get version(): number | 'latest' {
    const { version = '' } = this.parts;
    if (version === 'latest' || version === '-1') return 'latest';
    if (/^\d+$/.test(version) && Number(version) >= 1 && Number(version) <= SCHEMA_ID_MAX) return Number(version);
    throw new RegistryError(
      REGISTRY_ERROR.invalidVersion,
      `The specified version '${version.slice(0, 40)}' is not a valid version id. Use a positive integer or "latest"`,
    );
  }

  /** Python's client writes `True`. */
  flag(name: string): boolean {
    return this.query.get(name)?.toLowerCase() === 'true';
  }

  page<Item>(items: readonly Item[]): Item[] {
    const [offset, limit] = ['offset', 'limit'].map((name) => Number.parseInt(this.query.get(name) ?? '', 10));
    const from = Math.max(offset! || 0, 0);
    return items.slice(from, limit! >= 0 ? from + limit! : undefined);
  }

  async body(): Promise<Uint8Array> {
    const bytes = await this.request.readBody(COMMAND_BYTES_MAX);
    if (bytes !== undefined) return bytes;
    throw new RegistryError(REGISTRY_ERROR.tooLarge, `The request is larger than ${sizeText(COMMAND_BYTES_MAX)}`);
  }

  need(...[right, name]: NeededRight): void {
    if (!this.caller.isAllowed(right, name)) throw denial(right, name);
  }

  /** Returns the subject, if the client has this permission on it. */
  subjectFor(right = TOPIC.describe): string {
    const { subject } = this;
    this.need(...onSubject(right, subject));
    return subject;
  }

  /** Does not audit a denial. */
  mayDescribe(subject: string): boolean {
    return this.caller.rights.has(...onSubject(TOPIC.describe, subject));
  }
}
