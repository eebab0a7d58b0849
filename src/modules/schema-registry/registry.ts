/** What the routes share: the replicated state, the way to change it, and the thread that parses schemas. */
import { REGISTRY_ERROR, RegistryError } from '../../admin-api/registry-error.ts';
import type { SchemasChanged } from '../../broker/cluster/changes/edit-schemas.ts';
import type { SchemaRequest } from '../../broker/cluster/schemas/plan-schemas.ts';
import { denial, rightsFor } from '../../broker/cluster/schemas/schema-rights.ts';
import type { SchemaState } from '../../broker/cluster/schemas/schema-state.ts';
import type { Caller } from '../../broker/http/http-clients.ts';
import type { BrokerCore } from '../../broker/module.ts';
import { messageOf } from '../../std/message-of.ts';
import { type Thread, ThreadLimitError } from '../../std/thread.ts';
import type { SchemaCalls, ThreadReply } from './thread/answer-schema-call.ts';

const REFRESH_TIMEOUT_MS = 3_000;
const CHANGE_TIMEOUT_MS = 10_000;

export class Registry {
  readonly thread: SchemaThread;
  readonly core: Pick<BrokerCore, 'cluster' | 'environment' | 'audit'>;
  /** The end of each subject's queue of registrations. */
  readonly #turns = new Map<string, Promise<unknown>>();

  constructor(core: Registry['core'], thread: Thread) {
    this.core = core;
    this.thread = new SchemaThread(thread);
  }

  /** It may lack what another broker has just confirmed. */
  get local(): SchemaState {
    return this.core.cluster.image.schemas;
  }

  /** Has every change that was confirmed before the call. */
  async current(): Promise<SchemaState> {
    if (!(await this.core.cluster.refresh(REFRESH_TIMEOUT_MS))) throw noQuorum();
    return this.local;
  }

  /** For what running producers and consumers need. Without a quorum, it succeeds if the local state has it. */
  async evenWithoutQuorum<Result>(
    read: (state: SchemaState, isCurrent: boolean) => Result | Promise<Result>,
  ): Promise<Result> {
    const isCurrent = await this.core.cluster.refresh(REFRESH_TIMEOUT_MS);
    try {
      return await read(this.local, isCurrent);
    } catch (error) {
      throw isCurrent || !(error instanceof RegistryError) ? error : noQuorum();
    }
  }

  async change(
    request: SchemaRequest,
    caller: Caller,
    audited: object,
  ): Promise<Extract<SchemasChanged, { kind: 'done' }>> {
    const { cluster, audit } = this.core;
    for (const [right, name] of rightsFor(this.local, request))
      if (!caller.isAllowed(right, name)) throw denial(right, name);
    for (;;) {
      const { revision } = this.local;
      const options = { timeoutMs: CHANGE_TIMEOUT_MS, asker: caller.asker };
      const changed = await cluster.change<'changeSchemas'>({ kind: 'changeSchemas', request }, options);
      if (changed.kind === 'failed') {
        const message = `${changed.outcome.errorMessage?.replace(/\.$/, '')}. The change may have taken effect, and can be repeated`;
        throw new RegistryError(REGISTRY_ERROR.unavailable, message);
      }
      const { result } = changed;
      if (result.kind === 'refused') throw new RegistryError(result.code, result.message);
      if (result.kind === 'conflict') continue;
      const { version, id } = result.version ?? {};
      if (this.local.revision !== revision)
        audit.changed(caller, 'schemas', { action: request.kind, version, id, ...audited });
      return result;
    }
  }

  /** Concurrent registrations of a subject would each have to be checked again after every other. */
  inTurn<Result>(subject: string, work: () => Promise<Result>): Promise<Result> {
    const result = (this.#turns.get(subject) ?? Promise.resolve()).then(work);
    const ended: Promise<unknown> = result
      .catch(() => undefined)
      .then(() => this.#turns.get(subject) === ended && this.#turns.delete(subject));
    this.#turns.set(subject, ended);
    return result;
  }
}

export function noQuorum(): RegistryError {
  return new RegistryError(REGISTRY_ERROR.unavailable, 'This broker cannot reach a majority of the brokers. Try again');
}

/** Calls the thread that reads request bodies and parses schemas, so that no input holds the event loop. */
class SchemaThread {
  readonly #thread: Thread;

  constructor(thread: Thread) {
    this.#thread = thread;
  }

  async call<Name extends keyof SchemaCalls>(
    name: Name,
    input: Parameters<SchemaCalls[Name]>[0],
  ): Promise<ReturnType<SchemaCalls[Name]>> {
    // A view would be cloned with the whole buffer that it is part of.
    const message =
      input instanceof Uint8Array ? { body: { name }, bytes: [input] } : { body: { name, input }, bytes: [] };
    const { body } = await this.#thread.call(message).catch((error: unknown) => {
      if (!(error instanceof ThreadLimitError)) throw new RegistryError(REGISTRY_ERROR.unavailable, messageOf(error));
      throw new RegistryError(REGISTRY_ERROR.tooLarge, `The schema is too complex to check. ${error.message}`);
    });
    const reply = body as ThreadReply;
    if ('code' in reply) throw new RegistryError(reply.code, reply.message);
    return reply.result as ReturnType<SchemaCalls[Name]>;
  }
}
