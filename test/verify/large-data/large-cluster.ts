/** Brokers as in production, for checks with gigabytes. */
import { onTestFinished } from 'vitest';
import { asInProduction, type Program } from '../../support/broker-process.ts';
import { build, builtFile } from '../../support/build.ts';
import type { Properties } from '../../support/cluster-layout.ts';
import { ProcessCluster } from '../../support/process-cluster.ts';

export const GIGABYTE = 1e9;
export const POLL_MS = 200;

export function programIn(root?: string): Program {
  return asInProduction([process.execPath, builtFile('flotilla-broker.cjs', root)]);
}

/** It is not started yet, and is removed after the test. */
export async function largeCluster(
  nodes: number,
  properties: (directory: string) => Properties = () => ({}),
): Promise<ProcessCluster> {
  build();
  const cluster = await ProcessCluster.create({
    nodes,
    program: programIn(),
    properties: (_, { directory }) => properties(directory),
  });
  onTestFinished(() => cluster.close());
  return cluster;
}
