/** Does what `flotilla doctor` and `flotilla recover --execute` do, on a simulated cluster. */

import type { Finding } from '../../../src/admin-api/finding.ts';
import type { EndedTransactions, RecoveryPlan } from '../../../src/admin-api/recovery.ts';
import { type SalvagedDirectory, salvageDirectory } from '../../../src/broker/salvage/salvage-directory.ts';
import type { CommandApi } from '../../../src/kafka-protocol/command-api.ts';
import { doctorApi, recoveryApi } from '../../../src/kafka-protocol/command-api.ts';
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { Violation } from '../raft-oracle.ts';
import { confirmRetention } from './confirm-retention.ts';
import type { SimulatedNode } from './simulated-node.ts';
import type { VirtualClient } from './virtual-client.ts';

const ANSWER_MS = 20_000;
const PAUSE_MS = 100;

export function planRecovery(client: VirtualClient, brokers: readonly number[]): Promise<RecoveryPlan> {
  return ask(client, recoveryApi, 'plan', { brokers });
}

/** Resolves when everything has a leader, with the number of orphaned transactions. */
export async function recover(client: VirtualClient, brokers: readonly number[]): Promise<number> {
  await recoverGroups(client, brokers);
  await confirmRetention(client);
  return endOrphanedTransactions(client);
}

export async function recoverGroups(client: VirtualClient, brokers: readonly number[]): Promise<void> {
  const directoryIds = (await planRecovery(client, brokers)).lost.map(({ directoryId }) => directoryId);
  for (;;) {
    const { lost, metadata, partitions } = await ask<RecoveryPlan>(client, recoveryApi, 'step', { directoryIds });
    if (lost.length === 0 && metadata === null && partitions.length === 0) return;
    await client.sleep(PAUSE_MS);
  }
}

export async function endOrphanedTransactions(client: VirtualClient): Promise<number> {
  for (;;) {
    const { ended } = await ask<EndedTransactions>(client, recoveryApi, 'endTransactions', {});
    if (ended !== null) return ended;
    await client.sleep(PAUSE_MS);
  }
}

/** Destroys the WAL of a stopped broker, and does what `flotilla recover --without-wal --execute` does. */
export async function loseWal(node: SimulatedNode): Promise<SalvagedDirectory> {
  node.walDisk &&= node.newDisk();
  for (const path of node.disk.paths()) if (path.startsWith('wal/')) node.disk.loseFile(path);
  const salvaged = await salvageDirectory(node.disk.mount(), { isDryRun: false });
  node.disk.kill(node.disk.random);
  if (salvaged === undefined) throw new Violation(`Broker ${node.brokerId} has no copy of its checkpoints`);
  return salvaged;
}

/** One broker's findings. Empty if it does not respond. */
export async function findingsOf(client: VirtualClient, port: number): Promise<readonly Finding[]> {
  const connection = await client.asTool().connect(port);
  const request = { command: 'problems', options: Buffer.from('{}') };
  const answer = await connection?.request(doctorApi, 0, request, ANSWER_MS).catch(() => undefined);
  connection?.close();
  if (answer?.errorCode !== ErrorCode.NONE) return [];
  return (JSON.parse(Buffer.from(answer.result).toString()) as { problems: Finding[] }).problems;
}

async function ask<Result>(client: VirtualClient, api: CommandApi, command: string, options: object): Promise<Result> {
  const tool = client.asTool();
  for (;;) {
    const answer = await tool.ask(api, 0, { command, options: Buffer.from(JSON.stringify(options)) }, ANSWER_MS);
    tool.switchBroker();
    if (answer?.errorCode === ErrorCode.NONE) return JSON.parse(Buffer.from(answer.result).toString()) as Result;
    if (answer?.errorCode === ErrorCode.INVALID_REQUEST) throw new Violation(`${command}: ${answer.errorMessage}`);
    await client.sleep(PAUSE_MS);
  }
}
