import { counted, duration, MINUTE_MS, short } from '../../format.ts';
import { LIMIT_NAMES } from '../../limit-texts.ts';
import { groupLink } from '../../links.ts';
import type { GroupRow } from '../../views/groups-view.ts';
import { About, Mark, Name, Spark } from '../parts/marks.tsx';
import { type Column, Table } from '../parts/table.tsx';

export const behind = (ms: number | undefined): string => (ms === undefined ? '–' : duration(ms));

const COLUMNS: readonly (Column<GroupRow> & { isDetail?: true })[] = [
  { title: 'Group', cell: ({ name }) => <Name text={name} href={groupLink(name)} />, sortBy: ({ name }) => name },
  {
    title: 'Behind',
    class: 'r',
    width: 96,
    cell: ({ level, behindMs }) => <span class={`${level}-t`}>{behind(behindMs)}</span>,
    sortBy: ({ behindMs = 0 }) => behindMs,
  },
  {
    title: 'Offset lag',
    class: 'r m',
    width: 88,
    cell: ({ lag }) => short(lag),
    sortBy: ({ lag }) => lag,
    isDetail: true,
  },
  {
    title: 'Trend',
    class: 'w',
    width: 116,
    cell: ({ spark, level }) => <Spark values={spark} level={level} least={MINUTE_MS} />,
  },
  {
    title: 'Members',
    class: 'r m',
    width: 76,
    cell: ({ members }) => members ?? 'some',
    sortBy: ({ members = 1 }) => members,
    isDetail: true,
  },
  {
    title: 'Reads',
    class: 'w',
    width: 180,
    cell: ({ topics }) => (topics.length === 1 ? <Name text={topics[0]!} /> : counted(topics.length, 'topic')),
    isDetail: true,
  },
  {
    title: 'Outlook',
    cell: (row) => (
      <>
        {row.level !== 'fine' && <Mark level={row.level} />}
        <Outlook {...row} />
        {row.isShareGroup && <span class="sub"> · share group</span>}
        {row.scheduled > 0 && <span class="sub"> · {short(row.scheduled)} scheduled</span>}
      </>
    ),
  },
];

interface Props {
  groups: readonly GroupRow[];
  isBrief?: boolean;
  /** Hides the topic column. */
  areOfOneTopic?: boolean;
}

export function GroupTable({ groups, isBrief, areOfOneTopic }: Props) {
  const columns = COLUMNS.filter(
    ({ title, isDetail }) => !(isBrief && isDetail) && !(areOfOneTopic && title === 'Reads'),
  );
  return <Table columns={columns} rows={groups} keyOf={({ name }) => name} href={({ name }) => groupLink(name)} />;
}

export function Outlook({ outlook, level, isShareGroup }: GroupRow) {
  switch (outlook.kind) {
    case 'stuck':
      return <>Stuck on {outlook.count > 1 ? `${outlook.count} partitions` : `partition ${outlook.at.partition}`}</>;
    case 'no-members':
      return (
        <>
          No members
          {level === 'watch' && (
            <>
              . Loses records{' '}
              {outlook.losesInMs ? (
                <>
                  in <About>{duration(outlook.losesInMs, 1)}</About>
                </>
              ) : (
                'now'
              )}
            </>
          )}
        </>
      );
    case 'uncommitted':
      return <>No commit in {counted(outlook.count, 'partition')}</>;
    case 'limited':
      return <>At its {LIMIT_NAMES[outlook.limit]}</>;
    case 'catches-up':
      return (
        <>
          Caught up in <About>{duration(Math.max(1000, outlook.inMs), 1)}</About>
        </>
      );
    default:
      return {
        'falls-behind': 'Falling behind',
        behind: 'Behind',
        dying: 'Jobs are dying',
        failing: 'Every attempt fails',
        retrying: 'Retrying failed jobs',
        paused: 'Paused',
        mirrored: 'Awaits promotion',
        checking: 'Checking its progress',
        'keeps-up': 'Keeping up',
        'no-coordinator': 'No coordinator',
        'no-leader': 'A partition is offline',
        'no-offsets': isShareGroup ? 'Not started' : 'No committed offsets',
      }[outlook.kind];
  }
}
