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

/**
 * A header that is valid as both shell and JavaScript. The shell sets any unset variables and execs Node with the same
 * arguments. Node sees only a string and comments.
 */
export function commandHeader(): string {
  const settings = Object.entries(ALLOCATOR_ENVIRONMENT).map(([name, value]) => `${name}="\${${name}:-${value}}"`);
  return `#!/bin/sh\n':' //; export ${settings.join(' ')}; exec node "$0" "$@"`;
}
