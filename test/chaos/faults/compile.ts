/** Compiles the C helpers as C23 with the system compiler. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

export type Compiled = { readonly path: string } | { readonly missing: string };

export function compileShim(directory: string): Compiled {
  return compile('shim.c', join(directory, 'shim.so'), ['-shared', '-fPIC', '-ldl', '-lpthread']);
}

export function compileCable(directory: string): Compiled {
  return compile('cable.c', join(directory, 'cable'), []);
}

function compile(source: string, path: string, options: readonly string[]): Compiled {
  if (process.platform !== 'linux') return { missing: 'This needs Linux' };
  const file = fileURLToPath(new URL(source, import.meta.url));
  try {
    execFileSync('cc', ['-std=c23', '-O2', '-o', path, file, ...options], { stdio: 'pipe' });
    return { path };
  } catch (error) {
    return { missing: `The C compiler failed: ${(error as Error).message.split('\n')[0]}` };
  }
}

/** Disables io_uring, which would bypass the shim. */
export function shimEnvironment(library: string, chaosDirectory: string, clusterDirectory: string): NodeJS.ProcessEnv {
  return { LD_PRELOAD: library, CHAOS_DIR: chaosDirectory, CHAOS_ROOT: clusterDirectory, UV_USE_IO_URING: '0' };
}
