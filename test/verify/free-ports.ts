import { onTestFinished } from 'vitest';
import { claimPorts } from '../support/claim-ports.ts';

/** The ports are released when the test ends. */
export async function freePorts(count: number): Promise<readonly number[]> {
  const { ports, release } = await claimPorts(count);
  onTestFinished(() => void release());
  return ports;
}
