/**
 * Handlers for Flotilla's own APIs (keys 10000 and up). A rejected command gets INVALID_REQUEST with a message. One
 * sent to the wrong broker gets NOT_CONTROLLER, or NOT_LEADER_OR_FOLLOWER if it concerns a topic.
 */
import type { AdminCommand } from '../../admin-api/command.ts';
import type { CommandAnswer, ServedCommand } from '../../admin-api/serve.ts';
import { OPERATION, RESOURCE_TYPE } from '../../kafka-protocol/acl-codes.ts';
import type { ResponseOf } from '../../kafka-protocol/api.ts';
import type { CommandApi, lakeApi } from '../../kafka-protocol/command-api.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { assert } from '../../std/assert.ts';
import type { AnyHandler } from '../network/dispatch.ts';
import { defineHandler } from '../network/dispatch.ts';
import type { Right } from '../security/rights.ts';
import { CLUSTER, TOPIC } from '../security/rights.ts';
import { shortened } from '../security/shortened.ts';
import type { HandlerServices } from './handler-services.ts';
import { LongCommands } from './long-commands.ts';

/** The strongest comes last. */
const RIGHTS: Readonly<Record<AdminCommand['needs'], Right>> = {
  describe: CLUSTER.describe,
  readTopic: TOPIC.read,
  alterTopic: TOPIC.alter,
  alter: CLUSTER.alter,
};

type Services = Pick<HandlerServices, 'audit' | 'timers'>;

export function commandHandlers(commands: readonly ServedCommand[], services: Services): AnyHandler[] {
  return Array.from(
    Map.groupBy(commands, ({ command }) => command.api),
    ([api, own]) => commandHandler(api, own, services),
  );
}

function commandHandler(
  api: AdminCommand['api'],
  commands: readonly ServedCommand[],
  { audit, timers }: Services,
): AnyHandler {
  const byName = new Map(commands.map((served) => [served.command.name, served]));
  assert(byName.size === commands.length, `Two commands of the API ${api.name} have the same name`);
  const access = Object.values(RIGHTS).filter((right) =>
    commands.some(({ command }) => RIGHTS[command.needs] === right),
  );
  const longCommands = new LongCommands(timers);
  return defineHandler({
    api: api as typeof lakeApi,
    access,
    async handle(request, context) {
      const { command: name } = request;
      const topic = request.topic ?? '';
      const served = byName.get(name);
      const right = served === undefined ? access.at(-1)! : RIGHTS[served.command.needs];
      const isAboutTopic = right.resourceType === RESOURCE_TYPE.topic;
      if (!context.isAllowed(right, isAboutTopic ? topic : undefined)) return respond(right.errorCode);
      if (served === undefined) {
        return respond(
          ErrorCode.INVALID_REQUEST,
          `This broker version does not support the command "${shortened(name)}"`,
        );
      }
      if (served.isHere?.(topic) === false) {
        return respond(isAboutTopic ? ErrorCode.NOT_LEADER_OR_FOLLOWER : ErrorCode.NOT_CONTROLLER);
      }
      const json = Buffer.from(request.options).toString();
      const run = (): Promise<CommandAnswer> => served.run(json, topic);
      const answer = await (served.command.isLong ? longCommands.answer(`${name} ${topic} ${json}`, run) : run());
      if (answer.kind === 'refused') return respond(ErrorCode.INVALID_REQUEST, answer.message);
      if (right.operation === OPERATION.alter && !served.command.isRoutine) {
        const subject = isAboutTopic ? { topic } : { options: shortened(json) };
        audit.commanded(context, api.name.toLowerCase(), { command: name, ...subject });
      }
      return { ...respond(ErrorCode.NONE), result: Buffer.from(JSON.stringify(answer.result)) };
    },
  });
}

function respond(errorCode: ErrorCode, errorMessage: string | null = null): ResponseOf<CommandApi> {
  return { throttleTimeMs: 0, errorCode, errorMessage, result: new Uint8Array(0) };
}
