/** Finds the brokers that `flotilla local` runs on this machine, for commands that are given no bootstrap server. */
import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { homeDirectory } from './home-directory.ts';

export const LOCAL_PORT_DEFAULT = 9092;
export const LOCAL_NODES_DEFAULT = 3;
/** Raft ports begin 100 above the Kafka ports. */
export const LOCAL_NODES_MAX = 100;
const PORT_MAX = 65_535;

interface Layout {
  readonly port: number;
  readonly nodes: number;
}

/** Where an installed package keeps its cluster. */
export function homeClusterDirectory({ XDG_DATA_HOME: data }: NodeJS.ProcessEnv): string {
  return join(data ? resolve(data) : join(homeDirectory(), '.local', 'share'), 'flotilla');
}

/**
 * Kafka ports of the local cluster. `clones` are directories that may hold a `.flotilla`.
 *
 * Only the environment moves the first port away from 9092, and only a cluster's manifest or FLOTILLA_PORT adds ports
 * after it. A guess could send a command to another cluster.
 */
export function localClusterPorts(environment: NodeJS.ProcessEnv, clones: readonly string[]): number[] {
  // Kubernetes sets FLOTILLA_PORT=tcp://… in every pod if a service is named flotilla.
  const givenPort = wholeUpTo(PORT_MAX, Number(environment.FLOTILLA_PORT));
  const givenDirectory = environment.FLOTILLA_DIR;
  const directories = givenDirectory
    ? [givenDirectory]
    : [...clones.map((clone) => join(clone, '.flotilla')), homeClusterDirectory(environment)];
  const layouts = directories.flatMap((directory) => readLayout(directory) ?? []);
  const first = givenPort ?? (givenDirectory ? layouts[0]?.port : undefined) ?? LOCAL_PORT_DEFAULT;
  const nodes =
    layouts.find(({ port }) => port === first)?.nodes ?? (givenPort === undefined ? 1 : LOCAL_NODES_DEFAULT);
  return Array.from({ length: nodes }, (_, index) => first + index).filter((port) => port <= PORT_MAX);
}

/** Undefined without a readable manifest, which must not stop a command for another cluster. */
function readLayout(directory: string): Layout | undefined {
  try {
    const manifest = JSON.parse(readFileSync(join(directory, 'cluster.json'), 'utf8')) as Layout;
    const port = wholeUpTo(PORT_MAX, manifest.port);
    const nodes = wholeUpTo(LOCAL_NODES_MAX, manifest.nodes);
    return port === undefined || nodes === undefined ? undefined : { port, nodes };
  } catch {
    return undefined;
  }
}

function wholeUpTo(max: number, value: number): number | undefined {
  return Number.isInteger(value) && value >= 1 && value <= max ? value : undefined;
}
