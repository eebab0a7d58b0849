/**
 * Keeps a resend from repeating a retry, and the reverse. A letter is marked before it is sent, so the mark `resent`
 * does not stop a resend: the one that made it may have been interrupted.
 */
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import type { MarkOutcome } from '../../../kafka-protocol/jobs-api.ts';
import type { KafkaClient } from '../../kafka-client.ts';
import { RequestError } from '../../request-error.ts';
import { hasJobsApi } from '../jobs/ask-jobs.ts';
import { checkLetters, markLetters, type Outcomes } from '../jobs/mark-letters.ts';
import type { Letter } from './read-letters.ts';

const FINAL: readonly (MarkOutcome | undefined)[] = ['retried', 'discarded', 'copied'];
const DENIED: readonly number[] = [ErrorCode.GROUP_AUTHORIZATION_FAILED, ErrorCode.TOPIC_AUTHORIZATION_FAILED];

export class ResendMarks {
  /** Older clusters and Kafka have no marks. */
  readonly areKept: boolean;
  readonly #client: KafkaClient;
  readonly #group: string;
  #mayMark = true;

  static async open(client: KafkaClient, group: string): Promise<ResendMarks> {
    return new ResendMarks(client, group, await hasJobsApi(client));
  }

  private constructor(client: KafkaClient, group: string, areKept: boolean) {
    this.#client = client;
    this.#group = group;
    this.areKept = areKept;
  }

  /** Returns the letters that must not be sent, and marks the others unless it is a dry run. */
  async handledAmong(letters: readonly Letter[], { isDryRun }: { readonly isDryRun: boolean }): Promise<Set<Letter>> {
    const outcomes = await this.mark(letters, isDryRun);
    return new Set(letters.filter((letter) => FINAL.includes(outcomes.get(letter))));
  }

  /** A resend does not need Read on the group and its topics. Without that, it only checks the marks. */
  async mark(letters: readonly Letter[], isDryRun: boolean): Promise<Outcomes> {
    if (!this.areKept) return new Map();
    try {
      if (this.#mayMark) return await markLetters(this.#client, this.#group, letters, { how: 'resent', isDryRun });
    } catch (error) {
      if (!(error instanceof RequestError && DENIED.includes(error.code))) throw error;
      this.#mayMark = false;
    }
    return checkLetters(this.#client, this.#group, letters);
  }
}
