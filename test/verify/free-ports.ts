import { onTestFinished } from 'vitest';
import { claimPorts } from '../compat/claim-ports.ts';

/** They belong to the current test. */
export async function freePorts(count: number): Promise<readonly number[]> {
  const { ports, release } = await claimPorts(count);
  onTestFinished(() => void release());
  return ports;
}
