/** A broker's end of the link to its supervisor. */
import { LogOutput } from '../../node/log-output.ts';
import { EXIT } from '../exit-codes.ts';

export const INDEX_VARIABLE = 'FLOTILLA_BROKER_INDEX';
export const LOCKED_MESSAGE = 'locked';
export const ALIVE_MESSAGE = 'alive';

/** Which of its file's brokers this process is. Undefined unless a supervisor has started it. */
export function supervisedIndex(): number | undefined {
  const index = process.env[INDEX_VARIABLE] ?? '';
  return process.send !== undefined && /^\d+$/.test(index) ? Number(index) : undefined;
}

/**
 * Reports that this broker has locked its directories, and ends it when the supervisor dies. It ends at once, as a
 * single broker does when killed, because a graceful stop would keep the locks from the next supervisor.
 */
export function linkToSupervisor(id: number): void {
  if (supervisedIndex() === undefined) return;
  const end = (): void => {
    const output = LogOutput.open(2);
    output.write(`Broker ${id} is exiting, because its supervisor has died\n`);
    output.end();
    process.exit(EXIT.failed);
  };
  if (!process.connected) end();
  process.on('disconnect', end);
  // With a callback, a broken channel is no uncaught error.
  process.send?.(LOCKED_MESSAGE, () => {});
}
