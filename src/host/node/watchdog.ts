/** Shows that the event loop runs, so that systemd or the supervisor can kill and restart a frozen process. */
import { spawn } from 'node:child_process';
import type { Writable } from 'node:stream';
import type { Log } from '../../std/log.ts';
import { ALIVE_MESSAGE, supervisedIndex } from './supervisor-link.ts';

const VARIABLE = 'FLOTILLA_WATCHDOG_SECONDS';
const PULSES_PER_TIMEOUT = 10;
const UNSUPPORTED = 3;
/**
 * Node cannot write to systemd's datagram socket, and forking a large process for each pulse would pause it. Before
 * systemd 246, which added --no-block, a message is lost if its sender exits before it is read.
 */
const RELAY = `systemd-notify --help | grep -q no-block || exit ${UNSUPPORTED}
while read -r usec; do systemd-notify WATCHDOG_USEC="$usec" WATCHDOG=1; done`;

/** How long a process may be frozen. Undefined if there is no watchdog. */
export function watchdogMs(): number | undefined {
  const seconds = process.env[VARIABLE] ?? '';
  return /^[1-9]\d{0,5}$/.test(seconds) ? 1000 * Number(seconds) : undefined;
}

/** Call once the process has started. The first pulse arms the watchdog, so a start may take any time. */
export function feedWatchdog(log: Log): void {
  const timeoutMs = watchdogMs();
  const warn = (reason: string): void =>
    log.warn({ event: 'watchdog-off' }, `This process is not restarted if it freezes: ${reason}`);
  if (timeoutMs === undefined) {
    if ((process.env[VARIABLE] || '0') !== '0') warn(`${VARIABLE} must be a whole number of seconds`);
    return;
  }
  const isSupervised = supervisedIndex() !== undefined;
  if (!isSupervised && !process.env.NOTIFY_SOCKET)
    return warn('it does not run in a systemd unit with NotifyAccess=all');
  const pulse = isSupervised ? () => process.send?.(ALIVE_MESSAGE, () => {}) : systemdPulse(timeoutMs, warn);
  pulse();
  setInterval(pulse, timeoutMs / PULSES_PER_TIMEOUT).unref();
}

/** A relay that has died, or could not start, is replaced at the next pulse. It ends with this process. */
function systemdPulse(timeoutMs: number, warn: (reason: string) => void): () => void {
  let relay: Writable | undefined;
  const ended = (outcome: unknown): void => {
    if (outcome === UNSUPPORTED) warn('the watchdog needs systemd-notify of systemd 246 or later');
    else relay = undefined;
  };
  const start = (): Writable | undefined => {
    try {
      const child = spawn('/bin/sh', ['-c', RELAY], { stdio: ['pipe', 'ignore', 'inherit'] });
      return child
        .on('error', ended)
        .on('exit', ended)
        .stdin.on('error', () => {});
    } catch {
      return undefined;
    }
  };
  return () => {
    relay ??= start();
    if (relay?.writable) relay.write(`${1000 * timeoutMs}\n`);
  };
}
