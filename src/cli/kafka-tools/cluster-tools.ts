/** The tools that health checks call. */
import type { Command } from 'commander';
import { apiVersionsApi } from '../../kafka-protocol/messages/api-versions.ts';
import { print } from '../terminal.ts';
import { ToolCommand, type ToolOptions, withConnection, withToolClient } from './tool-command.ts';

export function apiVersionsTool(name: string): Command {
  const command = new ToolCommand(name, 'print the versions of the APIs that each broker serves');
  return withConnection(command).action((options: ToolOptions) =>
    withToolClient(options, async (client) => {
      const { apiName } = await import('../../kafka-protocol/api-keys.ts');
      const question = { api: apiVersionsApi, body: {}, maxVersion: 2 };
      for (const { host, port, nodeId, rack } of (await client.metadata([])).brokers) {
        const answer = await client.askOnce({ host, port }, question, client.timeoutMs).catch((error: Error) => error);
        const broker = `${host}:${port} (id: ${nodeId} rack: ${rack} isFenced: false)`;
        // Within a container, a port that is advertised to the host is often closed. Kafka's tool succeeds nevertheless.
        if (answer instanceof Error) print(`${broker} -> ERROR: ${answer.message}`);
        else {
          const lines = answer.apiKeys.map(
            ({ apiKey, minVersion, maxVersion }) => `\t${apiName(apiKey)}(${apiKey}): ${minVersion} to ${maxVersion}`,
          );
          print(`${broker} -> (\n${lines.join(',\n')}\n)`);
        }
      }
    }),
  );
}

export function clusterTool(name: string): Command {
  const command = new ToolCommand(name, "print the cluster's id");
  withConnection(command.command('cluster-id'), '-b, --bootstrap-server <SERVERS>').action((options: ToolOptions) =>
    withToolClient(options, async (client) => print(`Cluster ID: ${(await client.metadata([])).clusterId}`)),
  );
  return command;
}
