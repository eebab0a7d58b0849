/**
 * An application for the benchmark `many-queues`. For a message, it opens its queues and workers at once, runs a few
 * jobs in each, and reports the time and its connections.
 */
const { subscribe } = require('node:diagnostics_channel');
const { setTimeout: sleep } = require('node:timers/promises');
const { openQueue, startWorker } = require(process.argv[2]);

const JOBS = 5;
/** Long enough for each worker's heartbeat and for a refresh of its routes. */
const IDLE_MS = 6000;
const sockets = { open: 0, peak: 0 };

subscribe('net.client.socket', ({ socket }) => {
  sockets.peak = Math.max(sockets.peak, ++sockets.open);
  socket.once('close', () => sockets.open--);
});

process.once('message', async ({ brokers, topics }) => {
  const startMs = performance.now();
  const [queues, workers] = await Promise.all([
    Promise.all(topics.map((topic) => openQueue({ brokers, topic }))),
    Promise.all(
      topics.map((topic) => startWorker({ brokers, topic, group: topic, concurrency: 5, backoffMs: 1000 }, () => {})),
    ),
  ]);
  const startedMs = performance.now() - startMs;
  await Promise.all(queues.map(({ add }) => add(Array(JOBS).fill({ value: 'job' }))));
  await sleep(IDLE_MS);
  const figures = { 'start (ms)': startedMs, connections: sockets.open, 'peak of connections': sockets.peak };
  await Promise.all([...queues.map(({ close }) => close()), ...workers.map(({ stop }) => stop())]);
  process.send(figures, () => process.disconnect());
});
process.send('loaded');
