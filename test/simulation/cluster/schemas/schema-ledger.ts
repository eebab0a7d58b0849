/** What clients were told by the schema registry, and the checks that follow from it. */
import { inflateRawSync } from 'node:zlib';
import type { VersionJson } from '../../../../src/admin-api/registry-client.ts';
import type { SchemaState } from '../../../../src/broker/cluster/schemas/schema-state.ts';
import { Violation } from '../../raft-oracle.ts';

export interface Registered extends Pick<VersionJson, 'subject' | 'version' | 'id' | 'schema'> {
  /** A client has asked to delete it, with whatever outcome. */
  mayBeGone: boolean;
}

export class SchemaLedger {
  /** The acknowledged registrations. */
  readonly registered: Registered[] = [];
  readonly #meanings = new Map<number, string>();

  /** An id keeps its meaning for good, even after its schema is deleted. */
  saw(id: number, schema: string): void {
    const known = this.#meanings.get(id) ?? schema;
    if (known !== schema) throw new Violation(`Schema id ${id} means both ${known} and ${schema}`);
    this.#meanings.set(id, schema);
  }

  meaningOf(id: number): string {
    return this.#meanings.get(id)!;
  }

  acknowledged({ subject, version, id, schema }: VersionJson): Registered {
    this.saw(id, schema);
    const rival = this.registered.find((each) => each.subject === subject && each.version === version);
    if (rival !== undefined && !rival.mayBeGone && rival.id !== id) {
      throw new Violation(`Version ${version} of subject ${subject} has the ids ${rival.id} and ${id}`);
    }
    const entry = { subject, version, id, schema, mayBeGone: false };
    this.registered.unshift(entry);
    return entry;
  }

  /** Checks a broker's state at the end of a run. */
  checkComplete(state: SchemaState, who: string): void {
    this.#checkMeanings(state);
    for (const { subject, version, id, mayBeGone } of this.registered) {
      const found = state.versionOf(subject, version);
      if (mayBeGone || (found?.id === id && !found.isDeleted)) continue;
      throw new Violation(`${who} lacks the acknowledged version ${version} of subject ${subject}, with id ${id}`);
    }
  }

  /** After a restore from a point of any age, producers may still use every id that they were given. */
  checkRestored(state: SchemaState): void {
    this.#checkMeanings(state);
    const highest = Math.max(0, ...this.#meanings.keys());
    if (state.nextId <= highest) throw new Violation(`A restored registry would give out id ${state.nextId} again`);
  }

  #checkMeanings({ schemas }: SchemaState): void {
    for (const [id, { text }] of schemas) this.saw(id, inflateRawSync(text).toString());
  }
}
