/** Sends partition leaders' queries to transaction coordinators, batched per broker and event loop turn. */

import type { AskTransaction, TransactionAnswer, TransactionQuestion } from '../../broker/partition/transaction.ts';
import type { RaftGroups } from '../../raft/raft-group.ts';
import type { BrokerId } from '../../std/brands.ts';
import type { Timers } from '../../std/environment.ts';
import { groupBy } from '../../std/group-by.ts';
import { decodeAnswers, encodeQuestions, JOIN_SERVICE } from './transaction-messages.ts';

const REQUEST_TIMEOUT_MS = 1_000;
const QUESTIONS_MAX = 1_000;
const BUSY: TransactionAnswer = { kind: 'busy' };

export interface CoordinatorQuestionsOptions {
  readonly raft: Pick<RaftGroups, 'request'>;
  readonly timers: Timers;
  coordinatorOf(transactionalId: string): BrokerId | undefined;
}

interface Asked {
  readonly question: TransactionQuestion;
  readonly done: (answer: TransactionAnswer) => void;
}

export class CoordinatorQuestions {
  readonly #options: CoordinatorQuestionsOptions;
  #asked: Asked[] = [];

  constructor(options: CoordinatorQuestionsOptions) {
    this.#options = options;
  }

  readonly ask: AskTransaction = (question, done) => {
    this.#asked.push({ question, done });
    if (this.#asked.length === 1) this.#options.timers.soon(() => this.#send());
  };

  #send(): void {
    const byBroker = groupBy(this.#asked, ({ question }) => this.#options.coordinatorOf(question.transactionalId));
    this.#asked = [];
    for (const [broker, all] of byBroker) {
      if (broker === undefined) {
        for (const { done } of all) done(BUSY);
        continue;
      }
      for (let at = 0; at < all.length; at += QUESTIONS_MAX)
        void this.#request(broker, all.slice(at, at + QUESTIONS_MAX));
    }
  }

  async #request(broker: BrokerId, asked: readonly Asked[]): Promise<void> {
    const questions = encodeQuestions(asked.map(({ question }) => question));
    const answers = await this.#options.raft.request(broker, JOIN_SERVICE, questions, REQUEST_TIMEOUT_MS).then(
      decodeAnswers,
      // The coordinator is unreachable, or the response was lost.
      () => [],
    );
    asked.forEach(({ done }, at) => {
      done(answers[at] ?? BUSY);
    });
  }
}
