import { useState } from 'preact/hooks';
import { sizeText } from '../../../std/size-text.ts';
import { duration, MINUTE_MS, short } from '../../format.ts';
import { recordLink, topicLink } from '../../links.ts';
import type { DataOf } from '../../views/views.ts';
import { call } from '../api.ts';
import { Bar, Name, Spark, Time } from '../parts/marks.tsx';
import type { Column } from '../parts/table.tsx';
import { toast, toastFailure } from '../parts/toast.tsx';
import { useShell } from '../shell/use-frame.ts';

type Data = DataOf<'lake'>;

const TOPIC: Column<{ topic: string }> = {
  title: 'Topic',
  cell: ({ topic }) => <Name text={topic} href={topicLink(topic)} />,
  sortBy: ({ topic }) => topic,
};

export const EXPORTS: readonly Column<Data['exports'][number]>[] = [
  TOPIC,
  { title: 'Table', class: 'w', cell: ({ location }) => location && <Name text={location} /> },
  {
    title: 'Behind',
    class: 'r',
    width: 88,
    cell: ({ state, lagMs }) =>
      state === 'running' ? duration(lagMs) : <span class={state === 'failing' ? 'act-t' : 'watch-t'}>{state}</span>,
    sortBy: ({ lagMs }) => lagMs,
  },
  { title: 'Trend', class: 'm', width: 112, cell: ({ spark }) => <Spark values={spark} least={MINUTE_MS} /> },
  {
    title: 'Records to go',
    class: 'r m',
    width: 104,
    cell: ({ lagRecords }) => short(lagRecords),
    sortBy: ({ lagRecords }) => lagRecords,
  },
  {
    title: 'Complete until',
    class: 'r m',
    width: 128,
    cell: ({ completeUntilMs }) => (completeUntilMs ? <Time ms={completeUntilMs} precision="seconds" /> : '–'),
  },
  {
    title: 'Rejected',
    class: 'r m',
    width: 96,
    cell: ({ rejected, hasMoreRejects }) =>
      rejected ? (
        <span class="watch-t">
          {hasMoreRejects && '> '}
          {short(rejected)}
        </span>
      ) : (
        (rejected ?? '–')
      ),
    sortBy: ({ rejected = 0 }) => rejected,
  },
  {
    title: '',
    class: 'r',
    width: 72,
    cell({ topic, state }) {
      const isPaused = state === 'paused';
      const toggle = async () =>
        toast(await call('pauseExport', { topic, isPaused: !isPaused }), () =>
          call('pauseExport', { topic, isPaused }),
        );
      return <RowButton text={isPaused ? 'Resume' : 'Pause'} run={toggle} />;
    },
  },
];

export const REJECTS: readonly Column<Data['rejects'][number]>[] = [
  { ...TOPIC, class: 'm', width: 200 },
  {
    title: 'Why',
    sortBy: ({ reason }) => reason,
    cell: (reject) => (
      <a href={recordLink(reject, reject.offset)} title={`See the oldest in ${reject.topic}`}>
        {reject.reason}
      </a>
    ),
  },
  { title: 'Records', class: 'r', width: 76, cell: ({ records }) => short(records), sortBy: ({ records }) => records },
  {
    title: 'First, last',
    class: 'w',
    width: 220,
    cell: ({ firstMs, lastMs }) => (
      <>
        <Time ms={firstMs} /> – <Time ms={lastMs} />
      </>
    ),
  },
  {
    title: '',
    class: 'r',
    width: 80,
    cell: ({ topic }) => <RowButton text="Try again" run={async () => toast(await call('replayRejects', { topic }))} />,
  },
];

export const TIERS: readonly Column<Data['tiers'][number]>[] = [
  TOPIC,
  {
    title: 'On brokers',
    class: 'r',
    width: 96,
    cell: ({ localBytes }) => sizeText(localBytes),
    sortBy: ({ localBytes }) => localBytes,
  },
  {
    title: 'In the store',
    class: 'r',
    width: 104,
    cell: ({ storedBytes }) => sizeText(storedBytes),
    sortBy: ({ storedBytes }) => storedBytes,
  },
  {
    title: 'Share on brokers',
    class: 'm',
    cell: ({ localBytes, storedBytes }) => <Bar share={localBytes / (localBytes + storedBytes)} />,
  },
  {
    title: 'Awaiting upload',
    class: 'r m',
    width: 128,
    cell: ({ waitingBytes }) => sizeText(waitingBytes),
    sortBy: ({ waitingBytes }) => waitingBytes,
  },
];

/** Applies its change without confirmation. */
function RowButton({ text, run }: { text: string; run(): Promise<void> }) {
  const [isBusy, setBusy] = useState(false);
  async function press(): Promise<void> {
    if (isBusy) return;
    setBusy(true);
    await run().catch(toastFailure);
    setBusy(false);
  }
  return useShell().isReadOnly ? null : (
    <button type="button" class="l" aria-busy={isBusy} onClick={press}>
      {isBusy ? 'Working' : text}
    </button>
  );
}
