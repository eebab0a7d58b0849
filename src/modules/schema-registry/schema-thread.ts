/** Calls the thread that reads request bodies and parses schemas, so that no input holds the event loop. */
import { REGISTRY_ERROR, RegistryError } from '../../admin-api/registry-error.ts';
import { messageOf } from '../../std/message-of.ts';
import { type Thread, ThreadLimitError } from '../../std/thread.ts';
import type { SchemaCalls, ThreadReply } from './thread/answer-schema-call.ts';

export class SchemaThread {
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
