import type { Disk, DiskFile } from '../../std/disk.ts';
import type { DiskFaults } from './disk-faults.ts';
import type { EventGate } from './event-gate.ts';

/** The disk as one start of a broker sees it. */
export function gatedDisk(disk: Disk, gate: EventGate, faults: DiskFaults): Disk {
  const gatedFile = (file: DiskFile): DiskFile => ({
    path: file.path,
    write: (position, buffers) => gate.complete(() => file.write(position, buffers)),
    read: (position, length) => gate.complete(() => file.read(position, length)),
    readInto: (position, bytes) => gate.complete(() => file.readInto(position, bytes)),
    truncate: (size) => gate.complete(() => file.truncate(size)),
    size: () => gate.complete(() => file.size()),
    close: () => gate.complete(() => file.close()),
    async sync() {
      await faults.delayFlush(gate);
      await gate.complete(() => file.sync());
    },
  });
  return {
    openFile: (path, options) => gate.complete(() => disk.openFile(path, options).then(gatedFile)),
    list: (directory) => gate.complete(() => disk.list(directory)),
    makeDirectory: (path, options) => gate.complete(() => disk.makeDirectory(path, options)),
    rename: (from, to) => gate.complete(() => disk.rename(from, to)),
    removeFile: (path) => gate.complete(() => disk.removeFile(path)),
    removeDirectory: (path) => gate.complete(() => disk.removeDirectory(path)),
    syncDirectory: (path) => gate.complete(() => disk.syncDirectory(path)),
    sizeOf: (path) => gate.complete(() => disk.sizeOf(path)),
    allocateAligned: (length) => disk.allocateAligned(length),
    async space() {
      const space = await gate.complete(() => disk.space());
      return { ...space, freeBytes: faults.reportFree(space.freeBytes) };
    },
  };
}
