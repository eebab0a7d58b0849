import { fstatSync, writeFileSync } from 'node:fs';

export interface StandardOutput {
  readonly isFile: boolean;
  /** Resolves to true once the system has all the bytes, and to false if the stream failed, as after `| head`. */
  write(data: string | Uint8Array): Promise<boolean>;
}

export function standardOutput(): StandardOutput {
  const { stdout } = process;
  const isFile = fstatSync(stdout.fd).isFile();
  return {
    isFile,
    async write(data) {
      if (!isFile) return new Promise((resolve) => stdout.write(data, (error) => resolve(!error)));
      try {
        // Node's stream reports success for the partial write that fills a disk.
        writeFileSync(stdout.fd, data);
        return true;
      } catch (error) {
        throw new Error(`Cannot write to standard output: ${(error as Error).message}`);
      }
    },
  };
}
