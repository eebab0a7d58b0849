/** Lake (10000): hands over what `flotilla lake` asks. Error 42 with a sentence where this broker exports nothing. */

import { commandResponse, forbiddenCommand } from '../../broker/handlers/command-response.ts';
import { type AnyHandler, defineHandler } from '../../broker/network/dispatch.ts';
import type { AuditLog } from '../../broker/security/audit-log.ts';
import { CLUSTER, TOPIC } from '../../broker/security/rights.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { lakeApi } from '../../kafka-protocol/messages/lake.ts';
import type { CommandAnswer } from '../../std/command-answer.ts';

export interface LakeCommands {
  command(name: string, topic: string | undefined, options: string): Promise<CommandAnswer>;
}

const NO_LAKE = 'Neither iceberg.warehouse nor iceberg.catalog.uri is set, so no topic is exported';

export function lakeHandler(lake: LakeCommands | undefined, audit: AuditLog): AnyHandler {
  return defineHandler({
    api: lakeApi,
    access: [CLUSTER.describe, TOPIC.read, TOPIC.alter],
    async handle({ command, topic, options }, context) {
      // The reasons of rejects quote from records.
      const onTopic = command === 'rejects' ? TOPIC.read : TOPIC.alter;
      const right = command === 'status' ? CLUSTER.describe : onTopic;
      if (!context.isAllowed(right, command === 'status' ? undefined : (topic ?? ''))) return forbiddenCommand(right);
      const answer = await lake?.command(command, topic ?? undefined, Buffer.from(options).toString());
      if (right === TOPIC.alter && answer?.kind === 'done') audit.commanded(context, 'lake', { command, topic });
      return commandResponse(answer ?? { kind: 'refused', message: NO_LAKE }, ErrorCode.NOT_LEADER_OR_FOLLOWER);
    },
  });
}
