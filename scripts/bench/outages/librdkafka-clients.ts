import { execFileSync, spawn } from 'node:child_process';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { ClientEvent, Report } from './pauses.ts';
import { TOPIC } from './topic.ts';

const ENVIRONMENT = join(homedir(), '.cache/flotilla-bench/librdkafka');

export function installLibrdkafka(): void {
  execFileSync('python3', ['-m', 'venv', ENVIRONMENT]);
  execFileSync(join(ENVIRONMENT, 'bin/pip'), [
    'install',
    '-q',
    '--disable-pip-version-check',
    'confluent-kafka==2.16.2',
  ]);
}

/** `words` are `produce PARTITIONS INTERVAL_MS` or `consume GROUP`. */
export function runLibrdkafka(brokers: readonly string[], words: readonly string[], report: Report): void {
  const args = ['-u', join(import.meta.dirname, 'librdkafka_client.py'), brokers.join(), TOPIC, ...words];
  const child = spawn(join(ENVIRONMENT, 'bin/python'), args, { stdio: ['ignore', 'pipe', 'inherit'] });
  createInterface(child.stdout).on('line', (line) => report(...(line.split(' ') as [ClientEvent, string])));
  child.on('exit', () => {
    throw new Error(`The librdkafka client has exited: ${words.join(' ')}`);
  });
}
