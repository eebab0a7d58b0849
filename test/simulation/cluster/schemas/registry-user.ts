/** A client of the schema registry that sends each request to a random broker. */
import type { RegistryRequest, SchemaJson, VersionJson } from '../../../../src/admin-api/registry-client.ts';
import { RegistryClient } from '../../../../src/admin-api/registry-client.ts';
import { REGISTRY_ERROR, RegistryError } from '../../../../src/admin-api/registry-error.ts';
import type { SchemaState } from '../../../../src/broker/cluster/schemas/schema-state.ts';
import { registryApi } from '../../../../src/kafka-protocol/registry-api.ts';
import { Violation } from '../../raft-oracle.ts';
import type { VirtualClient } from '../virtual-client.ts';
import type { Registered, SchemaLedger } from './schema-ledger.ts';

/** Its versions have one field each. Clients choose few names and types, so that many of their schemas conflict. */
const CONTESTED = 'contested-value';
const TIMEOUT_MS = 5_000;
/** The last two mean a low feature level, and ACLs that are not there yet. */
const EXPECTED: readonly number[] = [REGISTRY_ERROR.unavailable, REGISTRY_ERROR.notPermitted, REGISTRY_ERROR.denied];

export class RegistryUser {
  readonly counts = { registered: 0, refused: 0, deleted: 0, read: 0 };
  readonly #client: VirtualClient;
  readonly #ledger: SchemaLedger;
  readonly #name: string;
  readonly #registry = new RegistryClient(async ({ method, path, body = new Uint8Array(0) }) => {
    const answer = await this.#client.ask(registryApi, 0, { method, path, body }, TIMEOUT_MS);
    this.#client.switchBroker();
    if (answer === undefined) throw new RegistryError(REGISTRY_ERROR.unavailable, 'No response');
    return { status: answer.status, body: Buffer.from(answer.body).toString() };
  });
  #serial = 0;

  constructor(name: string, client: VirtualClient, ledger: SchemaLedger) {
    this.#name = name;
    this.#client = client;
    this.#ledger = ledger;
  }

  async act(): Promise<void> {
    const { random } = this.#client.options;
    const entry = await (random.chance(0.7) ? this.#contest() : this.#registerAndDelete());
    if (entry !== undefined) await this.#read(entry);
  }

  /** Undefined if the outcome is unknown, or the schema is refused as incompatible and `mayConflict` is set. */
  async register(subject: string, type: object, mayConflict = false): Promise<Registered | undefined> {
    const schema = JSON.stringify(type);
    const reply = await this.#call<VersionJson>('POST', `/subjects/${subject}/versions`, { schema });
    if (!(reply instanceof RegistryError)) {
      this.counts.registered += Number(reply !== undefined);
      return reply && this.#ledger.acknowledged(reply);
    }
    if (!mayConflict || reply.code !== REGISTRY_ERROR.incompatible) throw unexpected(`Registering ${schema}`, reply);
    this.counts.refused++;
    return undefined;
  }

  #contest(): Promise<Registered | undefined> {
    const { random } = this.#client.options;
    const type = random.pick([
      { type: 'int', default: 0 },
      { type: 'string', default: '' },
    ]);
    return this.register(CONTESTED, this.#record([{ name: random.pick(['a', 'b']), ...type }]), true);
  }

  /** Deleting the schema with the highest id must not free that id. */
  async #registerAndDelete(): Promise<Registered | undefined> {
    const entry = await this.register(`${this.#name}-value`, this.#record([]));
    if (entry === undefined || this.#client.options.random.chance(0.3)) return entry;
    entry.mayBeGone = true;
    for (const permanent of [false, true]) {
      const path = `/subjects/${entry.subject}/versions/${entry.version}?permanent=${permanent}`;
      const reply = await this.#call<number>('DELETE', path);
      // A late request of this client may have deleted a later version with the same number.
      if (reply === undefined || reply instanceof RegistryError) return undefined;
    }
    this.counts.deleted++;
    return undefined;
  }

  /** Any broker has what another one has acknowledged, or says that it cannot tell. */
  async #read(entry: Registered): Promise<void> {
    const { subject, version, id } = entry;
    const path = this.#client.options.random.pick([`/schemas/ids/${id}`, `/subjects/${subject}/versions/${version}`]);
    const reply = await this.#call<SchemaJson>('GET', path);
    if (reply === undefined || subject !== CONTESTED) return;
    if (reply instanceof RegistryError) throw unexpected(`After its registration, GET ${path}`, reply);
    this.#ledger.saw(id, reply.schema);
    this.counts.read++;
  }

  /** The documentation makes it a new schema. */
  #record(fields: readonly object[]): object {
    return { type: 'record', name: 'R', doc: `${this.#name} ${++this.#serial}`, fields };
  }

  /** Undefined for the failures that faults explain. */
  async #call<Result>(
    method: RegistryRequest['method'],
    path: string,
    body?: object,
  ): Promise<Result | RegistryError | undefined> {
    try {
      return await this.#registry.call<Result>(method, path, body);
    } catch (error) {
      if (!(error instanceof RegistryError)) throw error;
      if (error.code === 500) throw unexpected(`${method} ${path}`, error);
      return EXPECTED.includes(error.code) ? undefined : error;
    }
  }
}

/** Each version was checked against the one that ended up before it, although brokers checked them concurrently. */
export function checkContested(state: SchemaState, textOf: (id: number) => string): void {
  let previous: { name: string; type: string } | undefined;
  for (const { version, id } of state.liveVersions(CONTESTED)) {
    const [field] = (JSON.parse(textOf(id)) as { fields: [{ name: string; type: string }] }).fields;
    if (field.name === previous?.name && field.type !== previous.type) {
      throw new Violation(`Version ${version} of subject ${CONTESTED} cannot read the version before it`);
    }
    previous = field;
  }
}

function unexpected(what: string, { code, message }: RegistryError): Violation {
  return new Violation(`${what} fails with ${code}: ${message}`);
}
