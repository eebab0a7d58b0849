/** In the image, links with the names of Kafka's tools lead to this command. They print what scripts expect of those. */
import { basename } from 'node:path';
import type { Command } from 'commander';
import { apiVersionsTool, clusterTool } from './cluster-tools.ts';
import { configsTool } from './configs-tool.ts';
import { storageTool } from './storage-tool.ts';
import { topicsTool } from './topics-tool.ts';

const TOOLS: Readonly<Record<string, (name: string) => Command>> = {
  'kafka-broker-api-versions': apiVersionsTool,
  'kafka-cluster': clusterTool,
  'kafka-configs': configsTool,
  'kafka-storage': storageTool,
  'kafka-topics': topicsTool,
};

/** Undefined unless the program's path names such a tool. */
export function kafkaToolAt(path: string): Command | undefined {
  const name = basename(path, '.sh');
  return Object.hasOwn(TOOLS, name) ? TOOLS[name]!(name) : undefined;
}
