import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from './build.ts';
import { linkPackage } from './link-package.ts';

export interface Example {
  readonly cwd: string;
  /** The arguments of `sh` that run its `npm start`. */
  readonly args: readonly string[];
  readonly env: NodeJS.ProcessEnv;
}

/** Copies a folder of examples/ into `directory`, as its README says. */
export function installExample(name: string, directory: string, brokers: string): Example {
  const cwd = join(directory, name);
  cpSync(join(ROOT, 'examples', name), cwd, { recursive: true, filter: (path) => !path.endsWith('node_modules') });
  linkPackage(cwd);
  const { scripts } = JSON.parse(readFileSync(join(cwd, 'package.json'), 'utf8'));
  // Under NODE_ENV=test, kafkajs has other retry settings.
  const env = { ...process.env, NODE_ENV: 'production', BROKERS: brokers };
  return { cwd, args: ['-c', `exec ${scripts.start}`], env };
}
