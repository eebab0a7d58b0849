/** The thread of watchdog.ts. It is JavaScript, because no loader runs here. */
import { once } from 'node:events';
import { writeSync } from 'node:fs';
import { Session } from 'node:inspector';
import { setTimeout as sleep } from 'node:timers/promises';
import { parentPort } from 'node:worker_threads';

const SAMPLES = 20;
const STACK_MS = 10_000;

async function stackOfMainThread() {
  const session = new Session();
  const urls = new Map();
  session.connectToMainThread();
  session.on('Debugger.scriptParsed', ({ params }) => urls.set(params.scriptId, params.url));
  session.post('Debugger.enable');
  // A loop of promises is often between two callbacks, with nothing on its stack.
  let frames = [];
  for (let sample = 0; sample < SAMPLES; sample++) {
    session.post('Debugger.pause');
    const [{ params }] = await once(session, 'Debugger.paused');
    if (params.callFrames.length > frames.length) frames = params.callFrames;
    session.post('Debugger.resume');
    await sleep(10);
  }
  return frames.map(({ functionName, location }) => `    at ${functionName} (${urls.get(location.scriptId)})`);
}

async function end({ place, limitMs }) {
  const noStack = sleep(STACK_MS, ['    It runs no JavaScript. It may be waiting for a child process.']);
  const stack = await Promise.race([stackOfMainThread(), noStack]);
  writeSync(2, `${place} has not ended after ${limitMs} ms:\n${stack.join('\n')}\n`);
  process.kill(process.pid, 'SIGKILL');
}

let timer;
parentPort.on('message', (watch) => {
  clearTimeout(timer);
  timer = setTimeout(end, watch.limitMs, watch);
});
