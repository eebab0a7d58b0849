/** Doctor (10004): what is wrong, as this broker sees it, and what it says of itself. */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { doctorApi } from '../../kafka-protocol/messages/doctor.ts';
import type { Finding } from '../../std/finding.ts';
import { type AnyHandler, defineHandler } from '../network/dispatch.ts';
import { CLUSTER } from '../security/rights.ts';
import { commandResponse, forbiddenCommand } from './command-response.ts';

export type Reports = Readonly<Record<string, (options: Readonly<Record<string, unknown>>) => object>>;

export interface DoctorSources {
  /** Undefined: the broker is starting. */
  findProblems(): readonly Finding[] | undefined;
  describe(): object;
  /** What the console asks for, by command. */
  readonly reports?: Reports;
}

export function doctorHandler(sources: DoctorSources): AnyHandler {
  return defineHandler({
    api: doctorApi,
    access: [CLUSTER.describe],
    handle({ command, options }, context) {
      if (!context.isAllowed(CLUSTER.describe)) return forbiddenCommand(CLUSTER.describe);
      const refused = (message: string) => commandResponse({ kind: 'refused', message }, ErrorCode.NONE);
      if (command === 'status') {
        return commandResponse({ kind: 'done', result: sources.describe() }, ErrorCode.NONE);
      }
      const { reports = {} } = sources;
      if (Object.hasOwn(reports, command)) {
        const given = parseOptions(options);
        if (given === undefined) return refused('The options are no JSON');
        return commandResponse({ kind: 'done', result: reports[command]!(given) }, ErrorCode.NONE);
      }
      if (command !== 'problems') return refused(`Brokers of this version have no command "${command}"`);
      const problems = sources.findProblems();
      if (problems === undefined) return refused('It is starting or stopping');
      return commandResponse({ kind: 'done', result: { problems } }, ErrorCode.NONE);
    },
  });
}

function parseOptions(options: Uint8Array): Record<string, unknown> | undefined {
  try {
    return Object(JSON.parse(Buffer.from(options).toString()));
  } catch {
    return undefined;
  }
}
