/** The mounts of a container, and which of them outlast it. */

export interface Mount {
  readonly path: string;
  /** A named volume or a folder of the host, mounted for writing. */
  readonly isLasting: boolean;
}

/** Docker, Podman and containerd name an anonymous volume with 64 random digits. */
const ANONYMOUS = /\/volumes\/[0-9a-f]{64}(\/|$)/;
const IN_MEMORY = ['tmpfs', 'ramfs'];

/** Parses /proc/self/mountinfo. */
export function parseMounts(table: string): Mount[] {
  return table.split('\n').flatMap((line) => {
    const [, , , source = '', path, options = '', ...rest] = line.split(' ');
    if (path === undefined) return [];
    const type = rest[rest.indexOf('-') + 1] ?? '';
    const isLasting = path !== '/' && options.startsWith('rw') && !ANONYMOUS.test(source) && !IN_MEMORY.includes(type);
    return { path, isLasting };
  });
}

export function isWithin(path: string, folder: string): boolean {
  return `${path}/`.startsWith(`${folder}/`);
}
