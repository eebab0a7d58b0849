import { whyUntuned } from './tuning-switch.ts';

/**
 * glibc malloc settings. By default glibc raises its mmap threshold after a large buffer is freed, and holes in its
 * heap never return to the OS. A fixed threshold keeps large buffers individually mapped. glibc reads these at process
 * start, so the launcher must set them. Other C libraries ignore them and do not need them.
 */
export const ALLOCATOR_ENVIRONMENT: Readonly<Record<string, string>> = {
  // Below the typical inter-broker message, so that a backlog during a disk stall cannot grow the heap for good.
  MALLOC_MMAP_THRESHOLD_: `${128 * 1024}`,
  // Smaller buffers are reused at once, so trimming often would cost more than it frees.
  MALLOC_TRIM_THRESHOLD_: `${64 * 1024 * 1024}`,
  MALLOC_TOP_PAD_: `${1024 * 1024}`,
};

export interface ReplaceableProcess
  extends Pick<NodeJS.Process, 'platform' | 'env' | 'execPath' | 'execArgv' | 'argv' | 'version'> {
  readonly channel?: unknown;
  /** Windows has none. */
  execve?(file: string, args: string[], environment: NodeJS.ProcessEnv): void;
}

export function missingAllocatorSettings({ platform, env }: ReplaceableProcess = process): [string, string][] {
  return platform === 'linux' ? Object.entries(ALLOCATOR_ENVIRONMENT).filter(([name]) => !env[name]) : [];
}

/** V8's young generation would grow to 128 MB, although little in it survives. */
export function missingNodeOptions({ platform, version, execArgv, env }: ReplaceableProcess = process): string[] {
  const isSet = /max[-_]semi[-_]space[-_]size/.test([...execArgv, env.NODE_OPTIONS].join());
  const isTuned = platform === 'linux' && whyUntuned({ env, version }) === undefined;
  return isTuned && !isSet ? ['--max-semi-space-size=16'] : [];
}

/**
 * Replaces this process with one that has the missing settings, if Node can. It keeps its pid, so a service manager
 * still signals the broker itself. A child process would not do: it would survive a SIGKILL to its parent.
 */
export function applyAllocatorEnvironment(own: ReplaceableProcess = process): void {
  const missing = missingAllocatorSettings(own);
  const options = missingNodeOptions(own);
  // execve would close the IPC channel to a supervisor such as pm2.
  if (missing.length + options.length === 0 || own.channel !== undefined) return;
  const args = [own.execPath, ...options, ...own.execArgv, ...own.argv.slice(1)];
  own.execve?.(own.execPath, args, { ...own.env, ...Object.fromEntries(missing) });
}
