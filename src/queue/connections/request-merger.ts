/**
 * Sends the like requests of one turn of the event loop as one. The controller commits one request at a time, so queues
 * that start together would otherwise wait for a commit for each topic and each group. Their responses arrive in one turn
 * too, which keeps them together for the next step.
 */
import type { ClientRequest } from '../../client/kafka-client.ts';
import type { AnyApi, Api, DecodedResponseOf, EncodableRequestOf } from '../../kafka-protocol/api.ts';
import type { Timers } from '../../std/environment.ts';
import { MERGE_RULES, type MergeRule } from './merge-rules.ts';

const SUBJECTS_MAX = 50;

export type Send = <A extends AnyApi>(request: ClientRequest<A>, timeoutMs: number) => Promise<DecodedResponseOf<A>>;

interface Batch {
  /** What its requests have in common. */
  readonly kind: string;
  /** By subject. */
  readonly bodies: Map<string, EncodableRequestOf<Api>>;
  readonly response: Promise<DecodedResponseOf<Api>>;
}

export class RequestMerger {
  readonly #send: Send;
  readonly #timers: Timers;
  readonly #unsent = new Set<Batch>();

  constructor(send: Send, timers: Timers) {
    this.#send = send;
    this.#timers = timers;
  }

  async ask<A extends AnyApi>(request: ClientRequest<A>, timeoutMs: number): Promise<DecodedResponseOf<A>> {
    const rule = request.isUrgent ? undefined : MERGE_RULES.find(({ api }) => api.key === request.api.key);
    const body = request.body as EncodableRequestOf<Api>;
    const subject = rule?.subjectOf(body);
    if (rule === undefined || subject === undefined) return this.#send(request, timeoutMs);
    const kind = JSON.stringify([rule.api.key, rule.merge(body, []).body, Math.ceil(timeoutMs / 1000)]);
    const batch =
      [...this.#unsent].find((each) => each.kind === kind && hasRoom(each, subject, body)) ??
      this.#begin(rule, kind, timeoutMs);
    batch.bodies.set(subject, body);
    return rule.partOf(await batch.response, subject) as DecodedResponseOf<A>;
  }

  #begin(rule: MergeRule, kind: string, timeoutMs: number): Batch {
    const send = (): Promise<DecodedResponseOf<Api>> => {
      this.#unsent.delete(batch);
      const bodies = [...batch.bodies.values()];
      return this.#send(rule.merge(bodies[0]!, bodies), timeoutMs);
    };
    const response = new Promise<void>((resolve) => this.#timers.soon(resolve)).then(send);
    const batch: Batch = { kind, bodies: new Map(), response };
    this.#unsent.add(batch);
    return batch;
  }
}

/** A request may name each subject once. Equal requests share their place. */
function hasRoom({ bodies }: Batch, subject: string, body: unknown): boolean {
  const other = bodies.get(subject);
  return other === undefined ? bodies.size < SUBJECTS_MAX : JSON.stringify(other) === JSON.stringify(body);
}
