/** Sends partition leaders' queries to transaction coordinators, batched per broker and event loop turn. */

import type { AskTransaction, TransactionLookup, TransactionLookupResult } from '../../broker/partition/transaction.ts';
import type { RaftGroups } from '../../raft/raft-group.ts';
import type { BrokerId } from '../../std/brands.ts';
import type { Timers } from '../../std/environment.ts';
import { JOIN } from './transaction-messages.ts';

const REQUEST_TIMEOUT_MS = 1_000;
const LOOKUPS_MAX = 1_000;
const BUSY: TransactionLookupResult = { kind: 'busy' };

export interface CoordinatorClientOptions {
  readonly raft: Pick<RaftGroups, 'request'>;
  readonly timers: Timers;
  coordinatorOf(transactionalId: string): BrokerId | undefined;
}

interface Asked {
  readonly question: TransactionLookup;
  readonly done: (answer: TransactionLookupResult) => void;
}

export class CoordinatorClient {
  readonly #options: CoordinatorClientOptions;
  #asked: Asked[] = [];

  constructor(options: CoordinatorClientOptions) {
    this.#options = options;
  }

  readonly ask: AskTransaction = (question, done) => {
    this.#asked.push({ question, done });
    if (this.#asked.length === 1) this.#options.timers.soon(() => this.#send());
  };

  #send(): void {
    const byBroker = Map.groupBy(this.#asked, ({ question }) => this.#options.coordinatorOf(question.transactionalId));
    this.#asked = [];
    for (const [broker, all] of byBroker) {
      if (broker === undefined) {
        for (const { done } of all) done(BUSY);
        continue;
      }
      for (let at = 0; at < all.length; at += LOOKUPS_MAX) void this.#request(broker, all.slice(at, at + LOOKUPS_MAX));
    }
  }

  async #request(broker: BrokerId, asked: readonly Asked[]): Promise<void> {
    const questions = asked.map(({ question }) => question);
    // The call fails if the coordinator is unreachable, or the response was lost.
    const answers = await JOIN.call(this.#options.raft, broker, questions, REQUEST_TIMEOUT_MS).catch(() => []);
    asked.forEach(({ done }, at) => {
      done(answers[at] ?? BUSY);
    });
  }
}
