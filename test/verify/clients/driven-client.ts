/**
 * A client library in another language that takes one command a line and answers `ok [VALUE...]` or `error REASON`.
 *
 *     open PRODUCER ID TIMEOUT_MS            a transactional producer, in place of the one with that name
 *     begin|commit|abort PRODUCER
 *     send PRODUCER TOPIC PARTITION VALUE    waits for the acknowledgement
 *     copy ID FROM TO commit|abort           joins group ID; its next record and its offset are one transaction
 *     read TOPIC PARTITION                   the committed values before the value `end`
 */
import { RunningProgram } from '../running-program.ts';

export class DrivenClient {
  readonly library: string;
  readonly #program: RunningProgram;

  /** `environment`: `GROUP_PROTOCOL`, and in Go `LOGIN_MECHANISM`, `LOGIN_USER`, `LOGIN_PASSWORD` and `LOGIN_CA`. */
  constructor(library: string, bootstrap: string, environment: Readonly<Record<string, string>> = {}) {
    this.library = library;
    this.#program = new RunningProgram(`client-${library}`, [bootstrap], { env: { ...process.env, ...environment } });
  }

  /** Resolves to the values of the last answer; rejects at the first error. */
  async run(...commands: string[]): Promise<string[]> {
    let answer = '';
    for (const command of commands) {
      this.#program.writeLine(command);
      answer = (await this.#program.nextLine()).trim();
      if (!answer.startsWith('ok')) throw new Error(`${this.library}, ${command}: ${answer}`);
    }
    return answer.split(' ').slice(1);
  }
}
