import { RECOVERY } from '../../src/admin-api/recovery.ts';
import { withClient } from '../../src/cli/connection-options.ts';
import { runCommand } from '../../src/client/admin/run-command.ts';

export async function readPausedTopics(port: number): Promise<string[]> {
  const options = { bootstrapServer: [{ host: '127.0.0.1', port }], timeout: 30 };
  const { topics } = await withClient(options, (client) => runCommand(client, RECOVERY.pausedTopics, {}));
  return topics.map(({ name }) => name);
}
