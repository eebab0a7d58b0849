import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { linkPackage } from '../../support/link-package.ts';
import { RunningProgram } from '../running-program.ts';
import { LIBRARIES_TO_INSTALL, REPAIRED_KAFKAJS } from './clients.ts';

const KAFKAJS_PROGRAM = 'with-kafkajs.mjs';

export function startProgram(library: string, args: readonly string[]): RunningProgram {
  if (LIBRARIES_TO_INSTALL.includes(library)) return new RunningProgram(`outage-${library}`, args);
  const cwd = mkdtempSync(join(tmpdir(), 'flotilla-application-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  cpSync(join(import.meta.dirname, KAFKAJS_PROGRAM), join(cwd, KAFKAJS_PROGRAM));
  linkPackage(cwd);
  const preload = library === REPAIRED_KAFKAJS ? ['--import', 'flotilla/kafkajs/register'] : [];
  // Under NODE_ENV=test, kafkajs has other retry settings.
  const env = { ...process.env, NODE_ENV: 'production' };
  return new RunningProgram(process.execPath, [...preload, KAFKAJS_PROGRAM, ...args], { cwd, env });
}
