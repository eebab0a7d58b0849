/** `npm run generate` writes docs/configuration.md from the broker's property tables. */

import { writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { CONFIGURED_GROUPS_MAX } from '../src/broker/cluster/changes/next-group-configs.ts';
import { BROKER_PROPERTIES } from '../src/broker/config/broker-properties.ts';
import type { ConfigDefinition } from '../src/broker/config/config-definition.ts';
import { GROUP_CONFIGS, isGroupTime } from '../src/broker/config/group-config.ts';
import { PER_BROKER_CONFIGS } from '../src/broker/config/per-broker-configs.ts';
import { isInheritedShareConfig } from '../src/broker/config/share-configs.ts';
import { DYNAMIC_BROKER_PROPERTIES, TOPIC_CONFIGS } from '../src/broker/config/topic-config.ts';
import { ALLOCATOR_ENVIRONMENT } from '../src/node/tuning/allocator-environment.ts';
import { TUNED_VERSIONS } from '../src/node/tuning/tuning-switch.ts';

export const CONFIGURATION_PAGE = fileURLToPath(new URL('../docs/configuration.md', import.meta.url));

const BACKUP_OVERRIDE = /^remote\.storage\.(s3|gcs|adls)\./;
const INT_MAX = '2147483647';
const LONG_MAX = '9223372036854775807';

export function configurationPage(): string {
  const dynamic = DYNAMIC_BROKER_PROPERTIES as ReadonlySet<string>;
  const brokerRows = rowsOf<ConfigDefinition<unknown>>(
    Object.entries(BROKER_PROPERTIES).filter(([name]) => !BACKUP_OVERRIDE.test(name)),
    (_, definition) => defaultOf(definition),
    (name) => code(name) + (dynamic.has(name) ? ' \\*' : ''),
  );
  const overrides = Object.keys(BROKER_PROPERTIES).filter((name) => BACKUP_OVERRIDE.test(name));
  const ownRows = Object.entries(PER_BROKER_CONFIGS).map(([name, { allowed, documentation }]) =>
    row([code(name), shorten(allowed), documentation]),
  );
  const topicRows = rowsOf(
    Object.entries(TOPIC_CONFIGS).sort(([some], [other]) => (some < other ? -1 : 1)),
    (_, definition) => definition.synonyms.map(({ property }) => code(property)).join(', ') || defaultOf(definition),
  );
  const groupRows = rowsOf(Object.entries(GROUP_CONFIGS), (name, definition) =>
    isGroupTime(name) || isInheritedShareConfig(name) ? code(`group.${name}`) : defaultOf(definition),
  );
  return `# Configuration

A broker reads one Java properties file: \`flotilla-broker FILE.properties\`. Properties have Kafka's names where Kafka
has an equivalent. An invalid value stops the broker with an error that gives the property, the value and what is
allowed. An unknown property logs a warning. \`cluster.sh start KEY=VALUE ...\` adds properties to every broker's file.

As an exception, an invalid value of \`group.consumer.*\`, \`group.share.*\`, \`errors.deadletterqueue.*\` or
\`compression.*.level\` only logs a warning, and the default applies. Times of groups that contradict their bounds or each other also log a warning.

This page is generated from the code. Ranges are of integers unless they say otherwise, and "at least" ends at the largest
32-bit or 64-bit integer.

## Broker properties

Properties marked \\* can be changed cluster-wide at run time. Use \`flotilla configs set --cluster\`, or AlterConfigs on
the broker resource with an empty name. Kafka's dynamic configs for threads, flushes and the like are stored too, but have no
effect. With less than 2 GiB of memory, [some defaults are lower](sizing.md#memory).

| property | default | allowed | meaning |
|---|---|---|---|
${brokerRows.join('\n')}

The backup and tiered storage can have [their own bucket settings](buckets.md#separate-settings-for-backup-and-tables).
If one is set, they ignore all of that store's properties without the prefix:
${overrides.map(code).join(', ')}.

## Replication throttle rates

These two configs are set per broker at run time, not in the properties file. Use \`flotilla cluster throttle\` or
\`kafka-reassign-partitions.sh --throttle\`. See [replication throttle](brokers.md#replication-throttle).

| config | allowed | meaning |
|---|---|---|
${ownRows.join('\n')}

## Topic configs

Set topic configs with CreateTopics or AlterConfigs. An unset config falls back to the broker property or default in
the second column.

AlterConfigs, which kafkajs's \`alterConfigs\` uses, resets those of Kafka's configs that the request does not name. Flotilla's own
configs and those of dead letters stay, on topics, groups and the cluster. Reset them with \`flotilla configs reset\`.

Flotilla accepts every topic config of Kafka 4.4, with every value that Kafka accepts. Setting any other name fails with
INVALID_CONFIG, but deleting it is allowed. A value that has no effect in Flotilla is still stored, and the broker log
and \`flotilla configs describe\` point it out.

| config | falls back to | allowed | meaning |
|---|---|---|---|
${topicRows.join('\n')}

## Group configs

Set a group's configs with \`flotilla configs set --group GROUP\` or \`kafka-configs.sh --entity-type groups\`.
\`consumer.*\` applies to groups with \`group.protocol=consumer\` from each member's next heartbeat, and the others
apply to [share groups](queues.md). The group need not exist, and its configs stay when it is deleted.
At most ${CONFIGURED_GROUPS_MAX.toLocaleString('en')} groups can have configs.

A \`consumer.*\` value outside the controller's bounds fails with INVALID_CONFIG. If the bounds move later, the value is clamped. The
heartbeat interval must be below the session timeout; if clamping breaks that, a third of the timeout is used.

| config | falls back to | allowed | meaning |
|---|---|---|---|
${groupRows.join('\n')}

## Environment

Without these glibc variables, a broker on Linux retains much of the memory used by
[large requests](performance.md#memory). \`flotilla-broker\` and \`flotilla broker\` set the missing ones by restarting Node
under the same pid. With an IPC channel to a supervisor such as pm2, set them yourself; the broker logs a warning if one is missing.

| variable | value |
|---|---|
${Object.entries(ALLOCATOR_ENVIRONMENT)
  .map(([name, value]) => row([code(name), code(value)]))
  .join('\n')}

\`flotilla local\` also sets \`FLOTILLA_NEW_CLUSTER=1\` when none of its brokers has data yet. Do not set it yourself: it
makes an empty voter skip the wait in which brokers of an existing cluster can stop it from forming a second one.

### The tuning of Node

On Node ${TUNED_VERSIONS.join(', ').replace(/, (?=\d+$)/, ' and ')}, a broker changes these settings of its own process. The log event \`runtime-tuning\` lists the flags
that it sets while running. \`FLOTILLA_NO_TUNING=1\` turns all of this off, and so does any other version of Node. Try that if you
suspect a fault in Node. The guarantees stay, but writing large batches takes 30 to 60% more CPU time.

| Setting | Why |
|---|---|
| \`--heap-growing-percent=500\`, or less in a small container | V8 would mark its whole heap for every 20 MB of records |
| \`--expose-gc\` | The broker asks for a quick collection after each 32 MB that it reads |
| \`--max-semi-space-size=16\`, unless \`NODE_OPTIONS\` has it | On Linux only. It saves up to 96 MB. It is set like the variables above |
| Accepted sockets are rebuilt around their handles | They then read straight into the broker's buffers |
`;
}

/** Configs that have no effect for the same reason share a row, without defaults or ranges. */
function rowsOf<Definition extends ConfigDefinition<unknown>>(
  configs: readonly (readonly [string, Definition])[],
  fallbackOf: (name: string, definition: Definition) => string,
  label: (name: string) => string = code,
): string[] {
  const rows = configs.map(([name, definition]) => {
    const { allowed, documentation } = definition;
    if (!/^[\w ]+, but has no effect\./.test(documentation))
      return row([label(name), fallbackOf(name, definition), shorten(allowed), documentation]);
    const alike = configs.filter(([, other]) => other.documentation === documentation);
    return row([alike.map(([other]) => label(other)).join(', '), '', '', documentation]);
  });
  return [...new Set(rows)];
}

function shorten(allowed: string): string {
  if (allowed === `an integer from ${-(2n ** 63n)} to ${LONG_MAX}`) return 'any integer';
  return allowed.replace(/an integer from (\S+) to ([\w.]+)/, (_, min: string, max: string) =>
    max === INT_MAX || max === LONG_MAX ? `at least ${min}` : `${min} to ${max}`,
  );
}

function row(cells: readonly string[]): string {
  return `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
}

function code(text: string): string {
  return `\`${text}\``;
}

function defaultOf({ defaultText, required }: ConfigDefinition<unknown>): string {
  if (defaultText === LONG_MAX) return 'no limit';
  if (defaultText === '') return '';
  if (defaultText !== null) return code(defaultText);
  return required ? 'must be set' : '';
}

if (process.argv[1] === fileURLToPath(import.meta.url)) writeFileSync(CONFIGURATION_PAGE, configurationPage());
