/** Probes which faults this machine can inject. Every report lists the missing ones. */
import { execFileSync } from 'node:child_process';
import { accessSync, constants, mkdirSync } from 'node:fs';
import { homedir } from 'node:os';
import { delimiter, join } from 'node:path';
import { compileCable, compileShim } from './faults/compile.ts';
import { findMemoryLimits } from './faults/memory-limit.ts';
import type { Scenario } from './scenarios.ts';

export interface Capabilities {
  /** The library to preload; undefined if it cannot be built. */
  readonly shim: string | undefined;
  /** The packet forwarder; undefined if it cannot be built or TUN devices cannot be created. */
  readonly cable: string | undefined;
  /** Network and mount namespaces. */
  readonly hasNamespaces: boolean;
  readonly hasMemoryLimits: boolean;
  /** An S3 server; undefined if it is not installed. */
  readonly versitygw: string | undefined;
  /** Iceberg's reference REST catalog; undefined if it is not installed. */
  readonly icebergCatalog: string | undefined;
  /** The faults that cannot be injected, and why. */
  readonly missing: readonly string[];
}

/** Where `npm run verify` installs programs. */
const VERIFY_PROGRAMS = join(homedir(), '.cache/flotilla-verify/bin');

/** Compiles into `directory`. */
export function probeCapabilities(directory: string): Capabilities {
  mkdirSync(directory, { recursive: true });
  const missing: string[] = [];
  const shim = compileShim(directory);
  if ('missing' in shim) {
    missing.push(`Power loss, disk faults, clock jumps and links between brokers are not injected: ${shim.missing}`);
  }
  const noNamespaces = whyNot(() =>
    tryCommand(
      `mkdir -p ${join(directory, 'm')} && mount -t tmpfs tmpfs ${join(directory, 'm')} && ip link set lo up`,
      true,
    ),
  );
  if (noNamespaces !== undefined) {
    missing.push(`Disks that are really full and faults of packets are not injected: ${noNamespaces}`);
  }
  let cable: string | undefined;
  if (noNamespaces === undefined) {
    const compiled = compileCable(directory);
    const noDevice = whyNot(() => tryCommand('ip tuntap add dev probe0 mode tun', true));
    if ('path' in compiled && noDevice === undefined) cable = compiled.path;
    else missing.push(`Faults of packets are not injected: ${'missing' in compiled ? compiled.missing : noDevice}`);
  }
  const limits = findMemoryLimits();
  if ('missing' in limits) missing.push(`Pressure on memory is not injected: ${limits.missing}`);
  const versitygw = findProgram('versitygw');
  if (versitygw === undefined)
    missing.push('Faults of a bucket are not injected: versitygw is missing, npm run verify -- s3 installs it');
  const icebergCatalog = findProgram('iceberg-catalog');
  if (icebergCatalog === undefined)
    missing.push(
      'Faults of a catalog are not injected: iceberg-catalog is missing, npm run verify -- iceberg installs it',
    );
  return {
    shim: 'path' in shim ? shim.path : undefined,
    cable,
    hasNamespaces: noNamespaces === undefined,
    hasMemoryLimits: !('missing' in limits),
    versitygw,
    icebergCatalog,
    missing,
  };
}

/** Why the scenario cannot run here; undefined if it can. */
export function missingFor(scenario: Scenario, capabilities: Capabilities): string | undefined {
  const lacks =
    (scenario.shim === true && capabilities.shim === undefined) ||
    (scenario.packets === true && capabilities.cable === undefined) ||
    (scenario.namespaces === true && !capabilities.hasNamespaces) ||
    (scenario.memoryLimits === true && !capabilities.hasMemoryLimits) ||
    ((scenario.lake === 'bucket' || scenario.isTiered === true) && capabilities.versitygw === undefined) ||
    (scenario.lake === 'catalog' && capabilities.icebergCatalog === undefined);
  return lacks ? 'this machine cannot inject it' : undefined;
}

function findProgram(name: string): string | undefined {
  const folders = [...(process.env.PATH ?? '').split(delimiter), VERIFY_PROGRAMS];
  return folders.map((folder) => join(folder, name)).find(isExecutable);
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

function tryCommand(command: string, inNamespaces: boolean): void {
  const args = ['sh', '-c', command];
  if (inNamespaces) args.unshift('unshare', '--net', '--mount');
  execFileSync(args[0]!, args.slice(1), { stdio: ['ignore', 'ignore', 'pipe'], encoding: 'utf8' });
}

function whyNot(attempt: () => void): string | undefined {
  try {
    attempt();
    return undefined;
  } catch (error) {
    const { stderr, message } = error as { stderr?: string; message: string };
    return (stderr?.trim() || message).split('\n')[0];
  }
}
