import { CLOSED, isConnectionRefused, TIMED_OUT } from '../client/connection.ts';
import { NoResponseError } from '../client/kafka-client.ts';

/** A line for the application's log, without the names of requests. Those are in its `cause`. */
export function outageError(what: string, cause: Error): Error {
  return new Error(`The worker cannot ${what}, and keeps trying. ${reasonOf(cause)}`, { cause });
}

function reasonOf(error: Error): string {
  if (error instanceof NoResponseError)
    return error.cause instanceof Error ? reasonOf(error.cause) : 'The cluster has no leader for it';
  if (isConnectionRefused(error)) return 'The connection was refused, so the broker is probably down';
  if (error === TIMED_OUT) return 'The broker did not respond in time';
  return error === CLOSED ? 'The connection was closed' : error.message;
}
