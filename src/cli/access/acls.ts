import type { Command } from 'commander';
import { type Acl, findAcls, namedAcl } from '../../client/admin/acls.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { expectNone } from '../../client/request-error.ts';
import { ANY, PATTERN_TYPE } from '../../kafka-protocol/acl-codes.ts';
import { createAclsApi } from '../../kafka-protocol/messages/create-acls.ts';
import { deleteAclsApi } from '../../kafka-protocol/messages/delete-acls.ts';
import { addConnectionOptions, type ConnectionOptions, withClient } from '../connection-options.ts';
import { commaList, repeatable } from '../option-values.ts';
import { type Column, print, show } from '../terminal.ts';
import { type AclOptions, type Creation, creationsOf, filtersOf } from './acl-options.ts';

const COLUMNS: readonly Column<Acl>[] = [
  { title: 'USER', text: ({ principal }) => principal.replace(/^User:/, '') },
  {
    title: 'MAY',
    text: ({ permission, operation }) => `${permission === 'DENY' ? 'not ' : ''}${operation}`,
    format: ({ permission }) => (permission === 'DENY' ? 'red' : undefined),
  },
  { title: 'ON', text: ({ resource }) => resource },
  { title: 'NAME', text: ({ name, pattern }) => (pattern === 'PREFIXED' ? `${name}...` : name) },
  { title: 'FROM', text: ({ host }) => host },
];

export function addAclCommands(program: Command): void {
  const acls = program.command('acls').description('manage ACLs');
  const command = (name: string, description: string): Command =>
    addConnectionOptions(acls.command(name).description(description))
      .option('--user <NAME>', 'user name, or "*" for all')
      .option('--topic <NAME,...>', 'topics, or "*" for all', repeatable(commaList))
      .option('--group <NAME,...>', 'consumer groups', repeatable(commaList))
      .option('--transactional-id <ID,...>', 'transactional ids', repeatable(commaList))
      .option('--cluster', 'the cluster resource')
      .option('--prefixed', 'treat resource names as prefixes')
      .option('--operation <OPERATION,...>', 'operations, such as read, write, describe or all', repeatable(commaList))
      .option('--producer', 'all operations that a producer needs on its topics')
      .option('--consumer', 'all operations that a consumer needs on its topics and its group')
      .option('--host <ADDRESS>', 'client address, or a network such as 10.0.0.0/8')
      .option('--deny', 'deny instead of allow; a denial takes precedence');

  command('list', 'list ACLs, optionally filtered')
    .option('--json', 'print JSON', false)
    .action((options: ConnectionOptions & AclOptions & { json: boolean }) =>
      withClient(options, async (client) => show(options, await list(client, options), COLUMNS)),
    );
  command('add', 'add ACLs that allow or deny operations').action((options: ConnectionOptions & AclOptions) =>
    withClient(options, (client) => add(client, creationsOf(options))),
  );
  command('remove', 'remove all ACLs that match the options').action((options: ConnectionOptions & AclOptions) =>
    withClient(options, (client) => remove(client, options)),
  );
}

async function list(client: KafkaClient, options: AclOptions): Promise<Acl[]> {
  const found = await Promise.all(filtersOf(options).map((filter) => findAcls(client, filter)));
  return sorted(found.flat());
}

async function add(client: KafkaClient, creations: readonly Creation[]): Promise<void> {
  const { results } = await client.ask({ api: createAclsApi, body: { creations } });
  for (const [position, { errorCode, errorMessage }] of results.entries()) {
    const { principal, resourceName } = creations[position]!;
    expectNone(`ACL of ${principal} on ${resourceName}`, errorCode, errorMessage);
  }
  const rows = creations.map(({ resourcePatternType = PATTERN_TYPE.literal, ...creation }) =>
    namedAcl({ ...creation, patternType: resourcePatternType }),
  );
  show({ json: false }, sorted(rows), COLUMNS);
}

async function remove(client: KafkaClient, options: AclOptions): Promise<void> {
  const filters = filtersOf(options);
  const isEverything = filters.some(
    ({ resourceTypeFilter, principalFilter }) => resourceTypeFilter === ANY && principalFilter === null,
  );
  if (isEverything)
    throw new Error('Specify which ACLs to remove: --user, --topic, --group, --transactional-id or --cluster');
  const { filterResults } = await client.ask({ api: deleteAclsApi, body: { filters } });
  for (const { errorCode, errorMessage } of filterResults) expectNone('ACLs', errorCode, errorMessage);
  const removed = filterResults.flatMap(({ matchingAcls }) => matchingAcls.map(namedAcl));
  if (removed.length === 0) throw new Error('No ACLs match these options');
  print('Removed:');
  show({ json: false }, sorted(removed), COLUMNS);
}

function sorted(rows: readonly Acl[]): Acl[] {
  const keyOf = ({ principal, resource, name, operation }: Acl): string =>
    [principal, resource, name, operation].join('\0');
  return [...rows].sort((one, other) => (keyOf(one) < keyOf(other) ? -1 : 1));
}
