/**
 * Keeps the `prepare` script out of the tarball. A git URL needs that script. A tarball is already built, but npm would
 * still ask its users to approve the script.
 *
 * `hide PID` renames it in package.json, and `restore` undoes that. npm runs no script after a failed pack, so `guard`
 * restores the file if the process PID ends first.
 */
import { spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

const [SHOWN, HIDDEN] = ['"prepare":', '"prepared":'];
const [, script, action, pid] = process.argv;
const has = (name) => readFileSync('package.json', 'utf8').includes(name);

function rename(from, to) {
  if (has(from)) writeFileSync('package.json', readFileSync('package.json', 'utf8').replace(from, to));
}

function isPacking() {
  try {
    return has(HIDDEN) && process.kill(Number(pid), 0);
  } catch {
    return false;
  }
}

if (action === 'hide') {
  rename(SHOWN, HIDDEN);
  // The shell of Windows does not expand $PPID.
  if (/^\d+$/.test(pid)) spawn(process.execPath, [script, 'guard', pid], { detached: true, stdio: 'ignore' }).unref();
} else {
  while (action === 'guard' && isPacking()) await sleep(20);
  rename(HIDDEN, SHOWN);
}
