import { setTimeout as sleep } from 'node:timers/promises';
import { openQueue, startWorker } from 'flotilla/queue';

/** How long a result can be found, and how long a call with the same id adds no second job. */
const KEEP_MS = 3_600_000;

export class JobFailedError extends Error {}
export class ResultTimeoutError extends Error {}

export async function openCaller({ topic, ...client }) {
  const [jobs, results] = await Promise.all([
    openQueue({ ...client, topic }),
    openQueue({ ...client, topic: `${topic}.results` }),
  ]);

  async function call(id, data, { timeoutMs }) {
    const deadline = new AbortController();
    let lastError;

    async function poll() {
      let isAdded = false;
      for (let delayMs = 10; !deadline.signal.aborted; delayMs = Math.min(delayMs * 2, 500)) {
        try {
          const result = await results.get(id);
          if (result) return result.data;
          // The window makes it safe to repeat this. The key names the job in its dead letter.
          if (!isAdded && !deadline.signal.aborted) await jobs.add({ id, key: id, data, idWindowMs: KEEP_MS });
          isAdded = true;
        } catch (error) {
          if (error instanceof TypeError) throw error;
          lastError = error;
        }
        await sleep(delayMs);
      }
    }

    // In an outage, one request can take longer than the whole timeout.
    const timeout = sleep(timeoutMs, undefined, { signal: deadline.signal });
    const result = await Promise.race([poll(), timeout]).finally(() => deadline.abort());
    if (!result) throw new ResultTimeoutError(`Job ${id} has no result after ${timeoutMs} ms`, { cause: lastError });
    if ('failure' in result) throw new JobFailedError(result.failure);
    return result.value;
  }

  return { call, close: () => Promise.all([jobs.close(), results.close()]) };
}

/** Takes the options of `startWorker`, and stores what the handler returns. */
export async function startResultWorker(options, handler) {
  const { brokers, ssl, sasl, clientId, topic, group, deadLetterTopic = `dlq.${group}` } = options;
  const client = { brokers, ssl, sasl, clientId };
  const results = await openQueue({ ...client, topic: `${topic}.results` });
  // If a job runs twice, its second result is a duplicate. So all callers get the same one.
  const store = (id, data) => results.add({ id, data, idWindowMs: KEEP_MS });

  const worker = await startWorker({ ...options, deadLetterTopic }, async (job) => {
    const value = await handler(job);
    job.signal.throwIfAborted();
    await store(job.id, { value });
  });
  const helper = { ...client, concurrency: 100, onError: options.onError };
  const helpers = await Promise.all([
    // A catch around the handler would miss a last attempt that hangs or crashes. A dead letter covers those too.
    startWorker({ ...helper, topic: deadLetterTopic, group: `${group}.failures` }, ({ key, headers }) =>
      store(String(key), { failure: String(headers['__dlq.errors.reason'] ?? 'The job was given up') }),
    ),
    // An unfinished job keeps its id. Accepting each result lets it expire with its window.
    startWorker({ ...helper, topic: `${topic}.results`, group: `${group}.results`, deadLetterTopic: false }, () => {}),
  ]);

  return {
    async stop(stopOptions) {
      await Promise.all([worker, ...helpers].map((each) => each.stop(stopOptions)));
      await results.close();
    },
  };
}
