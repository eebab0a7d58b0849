import { RejectJobError, startWorker } from 'flotilla/queue';

export function welcome(queue, to) {
  return queue.add([
    { key: to, value: JSON.stringify({ to, subject: 'Welcome' }) },
    { key: to, value: JSON.stringify({ to, subject: 'How is it going?' }), delayMs: 3 * 86_400_000 },
  ]);
}

// By default, a job has ten attempts in over eight minutes. `retries` lets a test shorten that.
export function startMailer(brokers, send, retries = {}) {
  return startWorker(
    {
      brokers,
      topic: 'emails',
      group: 'mailer',
      concurrency: 20,
      orderByKey: true,
      ...retries,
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
