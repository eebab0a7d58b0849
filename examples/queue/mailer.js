import { RejectJobError, startWorker } from 'flotilla/queue';

export function startMailer(brokers, send) {
  return startWorker(
    {
      brokers,
      topic: 'emails',
      group: 'mailer',
      concurrency: 20,
      attempts: 3,
      backoffMs: 100,
      timeoutMs: 60_000,
      deadLetterTopic: 'dlq.emails',
    },
    async ({ value, signal }) => {
      const email = JSON.parse(String(value));
      // Another attempt would not help.
      if (!email.to.includes('@')) throw new RejectJobError(`${email.to} is not an address`);
      await send(email, { signal });
    },
  );
}
