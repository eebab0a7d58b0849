/** Backup (10001), Restore (10002), Placement (10003) and Recovery (10005): hand over what `flotilla` asks of the broker that leads the metadata. Others answer with error 41. */
import type { CommandApi } from '../../kafka-protocol/command-api.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { backupApi } from '../../kafka-protocol/messages/backup.ts';
import { placementApi } from '../../kafka-protocol/messages/placement.ts';
import { recoveryApi } from '../../kafka-protocol/messages/recovery.ts';
import { restoreApi } from '../../kafka-protocol/messages/restore.ts';
import type { CommandAnswer } from '../../std/command-answer.ts';
import { type AnyHandler, defineHandler } from '../network/dispatch.ts';
import type { AuditLog } from '../security/audit-log.ts';
import { CLUSTER } from '../security/rights.ts';
import { shortened } from '../security/shortened.ts';
import { commandResponse, forbiddenCommand } from './command-response.ts';

export interface ControllerCommands {
  command(name: string, options: string): Promise<CommandAnswer>;
}

/** Commands that change nothing. */
const READING: ReadonlySet<string> = new Set(['status', 'verify', 'topics', 'deletedTopics', 'topicStatus', 'plan']);
const MALFORMED: CommandAnswer = { kind: 'refused', message: 'The options of a command have to be a JSON object' };

export function backupHandler(backup: ControllerCommands | undefined, audit: AuditLog): AnyHandler {
  const absent = 'This cluster has no backup: set remote.storage.url in the properties of all brokers';
  return controllerHandler(backupApi, backup, { absent, audit });
}

export function placementHandler(placement: ControllerCommands, audit: AuditLog): AnyHandler {
  return controllerHandler(placementApi, placement, { absent: '', audit });
}

export function recoveryHandler(recovery: ControllerCommands, audit: AuditLog): AnyHandler {
  return controllerHandler(recoveryApi, recovery, { absent: '', audit });
}

export function restoreHandler(restore: ControllerCommands | undefined, audit: AuditLog): AnyHandler {
  return controllerHandler(restoreApi, restore, { absent: 'This broker reads no backups', audit });
}

function controllerHandler(
  api: CommandApi,
  commands: ControllerCommands | undefined,
  { absent, audit }: { readonly absent: string; readonly audit: AuditLog },
): AnyHandler {
  return defineHandler({
    api,
    access: [CLUSTER.describe, CLUSTER.alter],
    async handle({ command, options }, context) {
      const right = READING.has(command) ? CLUSTER.describe : CLUSTER.alter;
      if (!context.isAllowed(right)) return forbiddenCommand(right);
      const text = Buffer.from(options).toString();
      const answer = isJsonObject(text) ? await commands?.command(command, text) : MALFORMED;
      if (right === CLUSTER.alter && answer?.kind === 'done') {
        audit.commanded(context, api.name.toLowerCase(), { command, options: shortened(text) });
      }
      return commandResponse(answer ?? { kind: 'refused', message: absent }, ErrorCode.NOT_CONTROLLER);
    },
  });
}

function isJsonObject(text: string): boolean {
  try {
    let isPrintable = true;
    // Refusals quote what they were given, which throws for an object with such a field.
    const options = JSON.parse(text, (key, value) => {
      isPrintable &&= key !== 'toString';
      return value;
    });
    return options instanceof Object && isPrintable;
  } catch {
    return false;
  }
}
