/** Workers of the share group `mailer` on the topic `emails`, which stop when their test ends. */
import { onTestFinished } from 'vitest';
import type { Handler, Worker, WorkerOptions } from '../../src/queue/queue.d.cts';
import { RejectJobError, startWorker } from '../../src/queue/queue.ts';

export async function startMailer(
  { brokers }: Pick<WorkerOptions, 'brokers'>,
  options: Partial<WorkerOptions> = {},
  handler: Handler = failByValue,
): Promise<Worker> {
  const worker = await startWorker({ brokers, topic: 'emails', group: 'mailer', onError() {}, ...options }, handler);
  onTestFinished(() => worker.stop());
  return worker;
}

export const failByValue: Handler = ({ value }) => {
  if (value?.includes('bad')) throw new RejectJobError('The address does not exist');
  if (value?.includes('flaky')) throw new Error('The server is busy');
};
