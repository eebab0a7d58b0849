/** How `flotilla upgrade` restarts a broker. */
import { builtProgram } from '../../node/built-program.ts';
import { quotePath, readShell, runShell } from '../../node/run-shell.ts';
import type { BrokerView } from './broker-views.ts';

const HOST = /^[A-Za-z0-9][A-Za-z0-9.:_-]*$/;

/** Substitutes {id} and {host}. Throws if the host, which comes from the cluster, is unsafe in a shell. */
export function fillIn(command: string, { id, host }: Pick<BrokerView, 'id' | 'host'>): string {
  if (command.includes('{host}') && (host === undefined || !HOST.test(host))) {
    throw new Error(
      `Broker ${id} has no usable host name (${host ?? 'it is offline'}): restart it manually, then run the upgrade again`,
    );
  }
  return command.replaceAll('{id}', `${id}`).replaceAll('{host}', host ?? '');
}

export async function restartBroker(command: string, broker: BrokerView): Promise<void> {
  await runShell(fillIn(command, broker));
}

/** The restart command for a cluster that `flotilla local` manages. `ports` are the brokers' Kafka ports. */
export async function localRestartCommand(ports: readonly number[]): Promise<string> {
  const local = `${quotePath(process.execPath)} ${quotePath(builtProgram('flotilla.cjs'))} local`;
  const rows = await readShell(`${local} status --json`).then(
    (text) => JSON.parse(text) as { kafka: number }[],
    () => [],
  );
  if (ports.length > 0 && ports.every((port) => rows.some(({ kafka }) => kafka === port)))
    return `${local} restart {id}`;
  throw new Error(
    "This cluster is not managed by flotilla local or cluster.sh. Specify how to restart a broker: --restart-command 'ssh {host} systemctl restart flotilla'",
  );
}
