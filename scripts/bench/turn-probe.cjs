// Preloaded into a broker by large-scrape.ts. SIGUSR2 starts it, and the next one writes into the file `longest-turn` the most CPU time that
// the main thread used without getting to a timer or an immediate. Unlike a delay, that hardly depends on the machine's load.
const { readFileSync, renameSync, writeFileSync } = require('node:fs');

const cpuMs = () => Number(readFileSync('/proc/thread-self/schedstat', 'utf8').split(' ')[0]) / 1e6;
let timer;
let lastMs;
let longestMs;

function mark() {
  const nowMs = cpuMs();
  longestMs = Math.max(longestMs, nowMs - lastMs);
  lastMs = nowMs;
}

if (require('node:worker_threads').isMainThread) {
  const { setImmediate } = globalThis;
  globalThis.setImmediate = (...given) => {
    if (timer !== undefined) setImmediate(mark);
    return setImmediate(...given);
  };
  process.on('SIGUSR2', () => {
    if (timer === undefined) {
      [lastMs, longestMs] = [cpuMs(), 0];
      timer = setInterval(mark, 1);
      return;
    }
    clearInterval(timer);
    timer = undefined;
    writeFileSync('longest-turn.next', `${longestMs}`);
    renameSync('longest-turn.next', 'longest-turn');
  });
}
