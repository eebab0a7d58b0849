/** Gzip with the same output on every machine and release. Node's output depends on its version and the CPU. */
import { Deflate } from 'pako';
import { assert } from '../../../std/assert.ts';

/** These are part of the stored format: other values give other bytes. */
const OPTIONS = { gzip: true, level: 3, legacyHash: true } as const;
const STEP_BYTES = 32 * 1024;

/** `pause` is called after each step, with its size. */
export async function repeatableGzip(
  bytes: Uint8Array,
  pause: (sizeBytes: number) => Promise<void> | undefined,
): Promise<Uint8Array> {
  const deflate = new Deflate(OPTIONS);
  for (let at = 0; at < bytes.length; at += STEP_BYTES) {
    const step = bytes.subarray(at, at + STEP_BYTES);
    assert(deflate.push(step, at + STEP_BYTES >= bytes.length), `Compression failed: ${deflate.msg}`);
    await pause(step.length);
  }
  return deflate.result;
}
