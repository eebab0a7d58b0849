import { duration, whole } from '../../format.ts';
import type { BrokerRow } from '../../views/brokers-view.ts';
import { Bar, Mark, Pennant } from '../parts/marks.tsx';
import type { Column } from '../parts/table.tsx';

export const BROKER_COLUMNS = {
  broker: {
    title: 'Broker',
    width: 72,
    cell: ({ id, state }) => <Pennant id={id} state={state === 'up' ? undefined : 'dim'} />,
  },
  leads: { title: 'Leads', class: 'r', width: 56, cell: ({ leads }) => whole(leads) },
  flush: {
    title: 'Flush p99',
    class: 'r w',
    width: 88,
    cell: ({ flushMs }) => (flushMs === undefined ? '–' : `≤ ${flushMs < 1000 ? `${flushMs} ms` : duration(flushMs)}`),
  },
  disk: { title: 'Disk', cell: diskCell },
} satisfies Record<string, Column<BrokerRow>>;

function diskCell({ state, disk }: BrokerRow) {
  if (state !== 'up')
    return (
      <span class="act-t">
        <Mark level="act" />
        {state === 'away' ? 'offline' : 'no reply'}
      </span>
    );
  if (disk === undefined) return <span class="calm">unknown</span>;
  return (
    <Bar
      share={disk.usedBytes / disk.totalBytes}
      limit={disk.limitBytes / disk.totalBytes}
      level={disk.isAlarming ? 'act' : 'fine'}
    />
  );
}
