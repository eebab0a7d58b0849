import { counted } from '../../format.ts';
import { Code } from '../parts/command.tsx';
import { Filtered } from '../parts/filtered.tsx';
import { Empty, Head } from '../parts/layout.tsx';
import { GroupTable } from './group-table.tsx';
import type { PageProps } from './page-props.ts';

const FACTS = [
  [['keeps-up'], 'keeping up', 'keeping up'],
  [['catches-up'], 'catching up', 'catching up'],
  [['checking', 'behind', 'falls-behind'], 'is behind', 'are behind'],
  [['limited'], 'is at a limit', 'are at a limit'],
  [['paused'], 'is paused', 'are paused'],
  [['mirrored'], 'awaits promotion', 'await promotion'],
  [['no-offsets'], 'has committed nothing', 'have committed nothing'],
  [['uncommitted'], 'lacks a first commit', 'lack a first commit'],
  [['retrying'], 'retries jobs', 'retry jobs'],
  [['no-members'], 'has no members', 'have no members'],
  [['no-coordinator', 'no-leader'], 'has an unknown lag', 'have an unknown lag'],
  [['stuck'], 'is stuck', 'are stuck'],
  [['dying'], 'has dying jobs', 'have dying jobs'],
  [['failing'], 'fails every attempt', 'fail every attempt'],
] as const;

export function Groups({ data: { groups, someTopic } }: PageProps<'groups'>) {
  const facts = FACTS.map(([kinds, one, many]) => {
    const count = groups.filter(({ outlook }) => kinds.some((kind) => kind === outlook.kind)).length;
    return (
      count > 0 && (
        <span key={one} class={['stuck', 'dying', 'failing'].includes(kinds[0]) ? 'act-t' : ''}>
          {counted(count, one, many)}
        </span>
      )
    );
  });
  const program = `const consumer = kafka.consumer({ groupId: 'my-group' });
await consumer.connect();
await consumer.subscribe({ topics: ['${someTopic}'] });
await consumer.run({ eachMessage: async ({ message }) => console.log(message) });`;
  return (
    <>
      <Head title="Groups" facts={[groups.length === 0 && 'No consumers yet', ...facts]} />
      {groups.length === 0 ? (
        <Empty title="Groups appear here when a consumer starts">
          <Code text={program} />
        </Empty>
      ) : (
        <Filtered rows={groups} noun="group">
          {(shown) => <GroupTable groups={shown} />}
        </Filtered>
      )}
    </>
  );
}
