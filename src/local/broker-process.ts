/** Manages one broker's process: pid file, signals and health checks. */
import { existsSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { connect } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parse } from 'dot-properties';
import { builtProgram } from '../node/built-program.ts';
import { DirectoryLock, DirectoryLockedError } from '../node/disk/directory-lock.ts';
import { ALLOCATOR_ENVIRONMENT, missingNodeOptions } from '../node/tuning/allocator-environment.ts';
import { META_FILE } from '../raft/identity/store.ts';
import { ClusterError } from './cluster-error.ts';
import type { ClusterFiles } from './cluster-files.ts';
import { canListen } from './free-port.ts';
import { portHolder } from './port-holder.ts';
import { findProcess, inspectProcess, type ProcessState } from './process-identity.ts';
import { spawnDetached } from './spawn-detached.ts';
import { typedCommand } from './typed-command.ts';

const POLL_MS = 25;
const HTTP_TIMEOUT_MS = 1_000;
const COMMAND = builtProgram('flotilla-broker.cjs');

export interface LiveBroker extends ProcessState {
  readonly pid: number;
}

/** The response to GET /status. */
export interface BrokerStatus {
  readonly nodeId: number;
  readonly clusterId: string;
  /** The number of Raft groups that it leads. */
  readonly leaders: number;
  readonly ready: boolean;
  /** Why it is not ready. */
  readonly reason?: string;
  /** The group that has no leader, if that is the reason. */
  readonly leaderless?: string;
}

/** pino's error level. */
const ERROR_LEVEL = 50;

export class BrokerProcess {
  readonly id: number;
  readonly #files: ClusterFiles;
  #exit: string | undefined;
  #logOffset = 0;

  constructor(files: ClusterFiles, id: number) {
    this.id = id;
    this.#files = files;
  }

  /** The running process; undefined if it is dead. */
  live(): LiveBroker | undefined {
    const recorded = this.#recorded();
    return recorded === undefined ? undefined : findProcess(recorded, this.#files.pidFile(this.id));
  }

  /** True if the last process was killed or crashed, rather than stopped by a command. */
  exitedUnexpectedly(): boolean {
    return this.#recorded() !== undefined && this.live() === undefined;
  }

  /** Throws unless the broker is running. A paused broker is accepted only with `paused`. */
  require(options: { paused?: boolean } = {}): LiveBroker {
    const live = this.live();
    if (live === undefined) throw new ClusterError(`Broker ${this.id} is not running`);
    if (live.stopped && options.paused !== true) {
      throw new ClusterError(`Broker ${this.id} is paused; run ${typedCommand()} resume ${this.id} first`);
    }
    return live;
  }

  /** Throws if a port or the data directory is in use. A broker in another container may hold the directory. */
  async checkFree(): Promise<void> {
    await (await this.lockData())?.release();
    for (const port of Object.values(this.#files.ports(this.id))) {
      if (await canListen(port)) continue;
      throw new ClusterError(
        `Port ${port}, which broker ${this.id} needs, is taken by ${portHolder(port) ?? 'another process'}. Stop that process, or set FLOTILLA_PORT for this cluster`,
      );
    }
  }

  /** Locks the data directory against brokers in other containers. Undefined if it does not exist yet. */
  async lockData(): Promise<DirectoryLock | undefined> {
    const directory = this.#files.dataDirectory(this.id);
    if (!existsSync(directory)) return undefined;
    try {
      return await DirectoryLock.acquire(directory);
    } catch (error) {
      if (!(error instanceof DirectoryLockedError)) throw error;
      throw new ClusterError(`Broker ${this.id} is running, but was not started from here. ${error.message}`);
    }
  }

  /** `isClusterNew` means that no broker has data, so the voters need not listen for an earlier cluster. */
  spawn({ isClusterNew }: { isClusterNew: boolean }): void {
    const pidFile = this.#files.pidFile(this.id);
    const logFile = this.#files.logFile(this.id);
    this.#logOffset = statSync(logFile, { throwIfNoEntry: false })?.size ?? 0;
    const child = spawnDetached([...missingNodeOptions(), COMMAND, this.#files.propertiesFile(this.id)], {
      pidFile,
      logFile,
      cwd: this.#files.brokerDirectory(this.id),
      env: {
        NODE_ENV: 'production',
        ...ALLOCATOR_ENVIRONMENT,
        ...process.env,
        FLOTILLA_NEW_CLUSTER: isClusterNew ? '1' : '',
      },
    });
    child.on('error', (error) => {
      this.#exit = error.message;
    });
    child.on('exit', (code, signal) => {
      this.#exit = signal === null ? `exit code ${code}` : signal;
    });
    child.unref();
    const identity = child.pid === undefined ? undefined : inspectProcess(child.pid, pidFile)?.identity;
    if (identity !== undefined) writeFileSync(pidFile, identity);
  }

  /** Whether the process started by {@link spawn} has exited. */
  get failed(): boolean {
    return this.#exit !== undefined;
  }

  /** Throws if the process started by {@link spawn} has exited, quoting the reason from its log. */
  checkAlive(): void {
    if (this.#exit === undefined) return;
    const line = this.#lastReason();
    const detail = line === undefined ? '' : `: ${line}`;
    throw new ClusterError(
      `Broker ${this.id} exited during startup (${this.#exit})${detail}\nIts log is ${this.#files.logFile(this.id)}`,
    );
  }

  signal(signal: NodeJS.Signals): void {
    const { pid } = this.require({ paused: true });
    process.kill(pid, signal);
  }

  /** Returns false on timeout. */
  async waitForEnd(timeoutMs: number): Promise<boolean> {
    const end = performance.now() + timeoutMs;
    while (this.live() !== undefined) {
      if (performance.now() > end) return false;
      await sleep(POLL_MS);
    }
    return true;
  }

  /** Removes the pid file after a requested stop. */
  forget(): void {
    rmSync(this.#files.pidFile(this.id), { force: true });
  }

  /** Undefined if the broker does not respond in time, or if the port belongs to another cluster. */
  async status(): Promise<BrokerStatus | undefined> {
    const answer = await fetchText(this.#files.url(this.id, '/status'), this.#files.httpHeaders);
    if (answer?.status !== 200) return undefined;
    const status = JSON.parse(answer.body) as BrokerStatus;
    return status.nodeId === this.id && status.clusterId === this.#clusterId() ? status : undefined;
  }

  acceptsConnections(): Promise<boolean> {
    return new Promise((resolve) => {
      const socket = connect(this.#files.ports(this.id).kafka, '127.0.0.1');
      const settle = (accepted: boolean) => () => {
        socket.destroy();
        resolve(accepted);
      };
      socket.setTimeout(HTTP_TIMEOUT_MS, settle(false));
      socket.once('connect', settle(true));
      socket.once('error', settle(false));
    });
  }

  /** Returns false on timeout. Throws if the process exits meanwhile. */
  async waitFor(condition: () => Promise<boolean>, timeoutMs: number): Promise<boolean> {
    const end = performance.now() + timeoutMs;
    for (;;) {
      this.checkAlive();
      if (await condition()) return true;
      if (performance.now() > end) return false;
      await sleep(POLL_MS);
    }
  }

  /** Read from the data directory. Undefined until the broker has joined a cluster. */
  #clusterId(): unknown {
    try {
      return parse(readFileSync(join(this.#files.dataDirectory(this.id), META_FILE), 'utf8'))['cluster.id'];
    } catch {
      return undefined;
    }
  }

  /** The process identity that was recorded at startup. */
  #recorded(): string | undefined {
    try {
      return readFileSync(this.#files.pidFile(this.id), 'utf8');
    } catch {
      // Never started, or stopped.
      return undefined;
    }
  }

  /** Considers only what was logged since {@link spawn}. */
  #lastReason(): string | undefined {
    return lastReason(readFileSync(this.#files.logFile(this.id)).subarray(this.#logOffset).toString());
  }
}

/** Why a broker exited: the last error or plain-text line in its log. Startup failures are plain text. */
export function lastReason(log: string): string | undefined {
  for (const line of log.split('\n').reverse()) {
    // Node prints its version after an uncaught error.
    if (line.trim() === '' || line.startsWith('Node.js v')) continue;
    try {
      const { level, msg } = JSON.parse(line) as { level?: number; msg?: string };
      if (level !== undefined && level >= ERROR_LEVEL && msg !== undefined) return msg;
    } catch {
      return line;
    }
  }
  return undefined;
}

function fetchText(
  url: string,
  headers: Record<string, string>,
): Promise<{ status: number; body: string } | undefined> {
  return new Promise((resolve) => {
    const request = get(url, { timeout: HTTP_TIMEOUT_MS, agent: false, headers }, (response) => {
      let body = '';
      response.setEncoding('utf8');
      response.on('data', (chunk: string) => {
        body += chunk;
      });
      response.on('end', () => resolve({ status: response.statusCode ?? 0, body }));
      response.on('error', () => resolve(undefined));
    });
    request.on('timeout', () => request.destroy());
    request.on('error', () => resolve(undefined));
  });
}
