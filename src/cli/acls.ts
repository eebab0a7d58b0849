/** `flotilla acls`: who may do what. */
import type { Command } from 'commander';
import { type Acl, findAcls, namedAcl } from '../client/acls.ts';
import type { KafkaClient } from '../client/kafka-client.ts';
import { expectNone } from '../client/request-error.ts';
import { ANY, PATTERN_TYPE } from '../kafka-protocol/acl-codes.ts';
import { createAclsApi } from '../kafka-protocol/messages/create-acls.ts';
import { deleteAclsApi } from '../kafka-protocol/messages/delete-acls.ts';
import { type AclOptions, type Creation, creationsOf, filtersOf } from './acl-options.ts';
import { addConnectionOptions, type ConnectionOptions, withClient } from './connection-options.ts';
import { commaList } from './option-values.ts';
import { type Column, print, show } from './terminal.ts';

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
  const acls = program.command('acls').description('who may do what in a cluster with an authorizer');
  const command = (name: string, description: string): Command =>
    addConnectionOptions(acls.command(name).description(description))
      .option('--user <NAME>', 'whose; "*": everybody')
      .option('--topic <NAME,...>', 'on these topics; "*": on all', commaList)
      .option('--group <NAME,...>', 'on these groups', commaList)
      .option('--transactional-id <ID,...>', 'on these transactional ids', commaList)
      .option('--cluster', 'on the cluster itself')
      .option('--prefixed', 'on everything whose name begins like that')
      .option('--operation <OPERATION,...>', 'such as read, write, describe, all', commaList)
      .option('--producer', 'all operations that a producer needs on its topics')
      .option('--consumer', 'all operations that a consumer needs on its topics and its group')
      .option('--host <ADDRESS>', 'from this address, or a network such as 10.0.0.0/8')
      .option('--deny', 'what is not allowed, whatever else is');

  command('list', 'the ACLs that there are, or those that the options describe')
    .option('--json', 'as JSON', false)
    .action((options: ConnectionOptions & AclOptions & { json: boolean }) =>
      withClient(options, async (client) => show(options, await list(client, options), COLUMNS)),
    );
  command('add', 'allows something, or denies it').action((options: ConnectionOptions & AclOptions) =>
    withClient(options, (client) => add(client, creationsOf(options))),
  );
  command('remove', 'removes all ACLs that the options describe').action((options: ConnectionOptions & AclOptions) =>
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
  if (isEverything) throw new Error('Say whose ACLs, or on what: --user, --topic, --group, --cluster');
  const { filterResults } = await client.ask({ api: deleteAclsApi, body: { filters } });
  for (const { errorCode, errorMessage } of filterResults) expectNone('ACLs', errorCode, errorMessage);
  const removed = filterResults.flatMap(({ matchingAcls }) => matchingAcls.map(namedAcl));
  if (removed.length === 0) throw new Error('There are no such ACLs');
  print('Removed:');
  show({ json: false }, sorted(removed), COLUMNS);
}

function sorted(rows: readonly Acl[]): Acl[] {
  const keyOf = ({ principal, resource, name, operation }: Acl): string =>
    [principal, resource, name, operation].join('\0');
  return [...rows].sort((one, other) => (keyOf(one) < keyOf(other) ? -1 : 1));
}
