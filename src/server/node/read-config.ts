/** Reads a broker's configuration from a properties file, or from its container. */
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { hostname } from 'node:os';
import { resolve } from 'node:path';
import type { BrokerConfig } from '../../broker/config/broker-config.ts';
import { BrokerConfigError } from '../../broker/config/broker-property.ts';
import type { ContainerFacts } from '../../broker/config/container/container-facts.ts';
import { containerProperties, variablesBesideFile } from '../../broker/config/container/container-properties.ts';
import { parseMounts } from '../../broker/config/container/mounts.ts';
import { parseBrokerConfig } from '../../broker/config/parse-broker-config.ts';
import type { ReferencedValues } from '../../broker/config/references.ts';
import { messageOf } from '../../std/message-of.ts';

/** Every command that takes a broker's properties file takes this word too. */
const CONTAINER = 'container';
const CONTAINER_FILE = '/etc/flotilla/broker.properties';
const ELSEWHERE: ReferencedValues = { readFile: (name) => readFileSync(name, 'utf8'), environment: process.env };

export interface ReadConfig {
  readonly config: BrokerConfig;
  readonly warnings: string[];
}

/** Throws a {@link BrokerConfigError}. `index` chooses among the brokers of a host. */
export function readConfig(source: string, index?: number): ReadConfig {
  if (!isContainer(source)) return parseBrokerConfig(readFile(source), ELSEWHERE, index);
  const facts = containerFacts();
  const file = propertiesFileOf(source);
  if (file === undefined) return readVariables(facts, index);
  const bytes = readFile(file);
  const { config, warnings } = parseBrokerConfig(bytes, ELSEWHERE, index);
  return { config, warnings: [...variablesBesideFile(facts, file, bytes.toString()), ...warnings] };
}

/** Names the same configuration from any working directory. */
export function absoluteSource(source: string): string {
  return isContainer(source) ? source : resolve(source);
}

/** Undefined if the configuration is in variables. */
export function propertiesFileOf(source: string): string | undefined {
  if (!isContainer(source)) return source;
  return existsSync(CONTAINER_FILE) ? CONTAINER_FILE : undefined;
}

export function isContainer(source: string): boolean {
  return source === CONTAINER && statSync(source, { throwIfNoEntry: false })?.isFile() !== true;
}

function readVariables(facts: ContainerFacts, index: number | undefined): ReadConfig {
  try {
    const properties = containerProperties(facts);
    const { config, warnings } = parseBrokerConfig(properties.values, facts, index);
    return { config, warnings: [...properties.warnings, ...warnings] };
  } catch (error) {
    if (error instanceof BrokerConfigError)
      error.message += '. A container sets a property such as log.dirs as KAFKA_LOG_DIRS (docs/containers.md)';
    throw error;
  }
}

function readFile(path: string): Buffer {
  try {
    return readFileSync(path);
  } catch (error) {
    throw new BrokerConfigError(`Cannot read the properties file: ${messageOf(error)}`);
  }
}

function containerFacts(): ContainerFacts {
  const table = '/proc/self/mountinfo';
  const mounts = existsSync(table) ? parseMounts(readFileSync(table, 'utf8')) : [];
  return { ...ELSEWHERE, hostname: hostname(), mounts, exists: existsSync, isEmptyDirectory };
}

function isEmptyDirectory(path: string): boolean {
  try {
    return readdirSync(path).every((name) => name === 'lost+found');
  } catch {
    return false;
  }
}
