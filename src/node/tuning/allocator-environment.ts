/**
 * How the C library keeps the memory of buffers that were freed. Left alone, glibc takes ever larger buffers from its one heap once a large one was freed, and what is free between buffers in use there never goes
 * back to the system. With a fixed threshold large buffers are mapped and unmapped one by one. It reads these before the first line of a program runs, so whoever starts the process sets them; other C libraries
 * ignore them and have no such heap.
 */
export const ALLOCATOR_ENVIRONMENT: Readonly<Record<string, string>> = {
  // Below the usual message between brokers: those that pile up during a disk stall must not grow the heap for good.
  MALLOC_MMAP_THRESHOLD_: `${128 * 1024}`,
  // Below the threshold memory is used again at once: giving it back in between costs more than it frees.
  MALLOC_TRIM_THRESHOLD_: `${64 * 1024 * 1024}`,
  MALLOC_TOP_PAD_: `${1024 * 1024}`,
};

/**
 * First lines of a command in JavaScript that runs in this environment. To a shell they say: go on as Node, with the same arguments. To Node they are a comment and a string. What the caller has set stays.
 */
export function commandHeader(): string {
  const settings = Object.entries(ALLOCATOR_ENVIRONMENT).map(([name, value]) => `${name}="\${${name}:-${value}}"`);
  return `#!/bin/sh\n':' //; export ${settings.join(' ')}; exec node "$0" "$@"`;
}
