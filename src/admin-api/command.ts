/** Flotilla's own commands are declared once: brokers serve these declarations, and clients run them. */
import type { CommandApi, lakeApi } from '../kafka-protocol/command-api.ts';
import type { OptionShape } from './options.ts';

/**
 * Where a client sends a command. `any`: to one broker after another, until one responds. `broker`: to the broker that
 * the caller names. `topic`: to the leader of partition 0 of the topic that the caller names.
 */
export type Destination = 'controller' | 'any' | 'broker' | 'topic';

export interface AdminCommand<Shape extends OptionShape = OptionShape, Result = object, At = Destination> {
  /** Only the requests of `lakeApi` can name a topic. */
  readonly api: CommandApi | typeof lakeApi;
  readonly name: string;
  readonly at: At;
  /** The permission: on the cluster, or on the request's topic. Commands that alter something are audited. */
  readonly needs: 'describe' | 'alter' | 'readTopic' | 'alterTopic';
  /** It is repeated every few seconds and changes nothing that is stored, so it is not audited. */
  readonly isRoutine?: boolean;
  /** It may outlast a request. The broker then responds with `{ isDone: false }`, and the client retries. */
  readonly isLong?: boolean;
  readonly options: Shape;
  /** Only its type matters: write `as<Result>()`. */
  readonly result: Result;
}

export function defineCommand<Shape extends OptionShape, Result extends object, At extends Destination>(
  command: AdminCommand<Shape, Result, At>,
): AdminCommand<Shape, Result, At> {
  return command;
}

export function as<Result>(): Result {
  return undefined as Result;
}
