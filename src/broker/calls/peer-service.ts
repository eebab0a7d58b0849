/**
 * Declares a call between brokers once, for both of its ends. During an upgrade the other end runs another release, so
 * names and bytes never change, and a new field must be optional. test/interfaces records them.
 */
import type { RaftGroups } from '../../raft/raft-group.ts';
import { assert } from '../../std/assert.ts';
import type { BrokerId } from '../../std/brands.ts';

export interface Codec<Value> {
  readonly encode: (value: Value) => Uint8Array;
  /** Throws on a malformed message or an unknown version. */
  readonly decode: (bytes: Uint8Array) => Value;
}

interface Declaration<Request, Response> {
  readonly name: string;
  /** The feature level that came with the service, if callers must tell an older broker from a failed call. */
  readonly since?: number;
  readonly request: Codec<Request>;
  readonly response: Codec<Response>;
}

export interface PeerService<Request, Response> extends Declaration<Request, Response> {
  /** If it rejects, the request may still have been handled. */
  call(route: Pick<RaftGroups, 'request'>, to: BrokerId, request: Request, timeoutMs: number): Promise<Response>;
  serve(raft: Pick<RaftGroups, 'serve'>, handle: (request: Request) => Response | Promise<Response>): void;
  /** True if the broker's handshake shows that it is older than `since`. */
  isUnknownTo(raft: Pick<RaftGroups, 'featureLevelOf'>, broker: BrokerId): boolean;
}

export function definePeerService<Request, Response>(
  declaration: Declaration<Request, Response>,
): PeerService<Request, Response> {
  const { name, since = 0, request, response } = declaration;
  return {
    ...declaration,
    call: (route, to, value, timeoutMs) =>
      route.request(to, name, request.encode(value), timeoutMs).then(response.decode),
    serve: (raft, handle) =>
      raft.serve(name, async (_, payload) => {
        const result = handle(request.decode(payload));
        // A result may refer to live state, so it is encoded before anything else runs.
        return response.encode(result instanceof Promise ? await result : result);
      }),
    isUnknownTo: (raft, broker) => (raft.featureLevelOf(broker) ?? since) < since,
  };
}

const JSON_VERSION = 1;

/** Versioned JSON, for messages that are rare or small. The names of their fields travel with them. */
export function json<Value extends object>(): Codec<Value> {
  return {
    encode: (message) => Buffer.from(JSON.stringify({ version: JSON_VERSION, message })),
    decode(bytes) {
      const envelope: unknown = JSON.parse(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString());
      assert(typeof envelope === 'object' && envelope !== null && 'message' in envelope, 'A message has no content');
      assert('version' in envelope && envelope.version === JSON_VERSION, 'A message has an unsupported version');
      return envelope.message as Value;
    },
  };
}

export const emptyJson = json<Record<string, never>>();
