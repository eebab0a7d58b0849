// Benchmarks preload this into a broker. Between two SIGUSR2 signals it measures the longest event loop turn in
// CPU time, which hardly depends on the machine's load, and writes it to the file `longest-turn`.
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
