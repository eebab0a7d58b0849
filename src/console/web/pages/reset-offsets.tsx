import { useMemo, useState } from 'preact/hooks';
import type { Word } from '../../../std/command-text.ts';
import { HOUR_MS, recordsText, whole } from '../../format.ts';
import { recordLink } from '../../links.ts';
import { type AnswerOf, type InputOf, useAnswer } from '../api.ts';
import { Command } from '../parts/command.tsx';
import { Choice, Field, Refusal, TimeField } from '../parts/form.tsx';
import { Section } from '../parts/layout.tsx';
import { Name } from '../parts/marks.tsx';
import { type Column, Table } from '../parts/table.tsx';
import { ApplyReset } from './apply-reset.tsx';
import type { PageProps } from './page-props.ts';

type Reset = InputOf<'planReset'>;
type Move = AnswerOf<'planReset'>['moves'][number];

const TARGETS = {
  '': 'Choose…',
  skip: 'Skip a record',
  time: 'A time…',
  offset: 'An offset…',
  latest: 'Newest: skip all unread',
  earliest: 'Oldest: read all again',
};

const MOVES: readonly Column<Move>[] = [
  { title: 'Topic', class: 'm', width: 220, cell: ({ topic }) => <Name text={topic} /> },
  { title: 'Partition', class: 'r', width: 68, cell: ({ partition }) => partition },
  { title: 'Committed', class: 'r m', width: 120, cell: ({ from }) => (from === null ? 'none' : whole(from)) },
  { title: 'New offset', class: 'r', width: 120, cell: ({ to }) => <b>{whole(to)}</b> },
  { title: 'Effect', cell: effectOf },
];

const SHARE_MOVES: readonly Column<Move>[] = [
  ...MOVES.slice(0, -1).map((each) => (each.title === 'Committed' ? { ...each, title: 'Start offset' } : each)),
  {
    title: 'Effect',
    cell: ({ to, end }) => `Gets ${recordsText({ records: end - to, isExact: false })} from there on, finished or not`,
  },
];

export function ResetOffsets({ data: { name: group, partitions, atMs, members, share }, query }: PageProps<'group'>) {
  const linked = query.skip === undefined ? undefined : `${query.topic}:${query.partition}`;
  const [scope, setScope] = useState(linked ?? '');
  const [to, setTo] = useState(linked === undefined ? '' : 'skip');
  // Keeps the plan from being recomputed while it is applied.
  const [appliedAtMs, setAppliedAtMs] = useState<number>();
  const [time, setTime] = useState(`${Math.floor((atMs - HOUR_MS) / 1000) * 1000}`);
  const [offset, setOffset] = useState('0');
  // The choice stands on its own, because a partition without a commit leaves the list when its member stops.
  const { topic, partition } = parseScope(scope);
  const one = partitions.find((each) => `${each.topic}:${each.partition}` === scope);
  // The record to skip stays the same, even if the group advances meanwhile.
  const skipped = useMemo(() => (scope === linked ? Number(query.skip) : one?.next), [scope, to]);
  const targets: Record<string, Reset['target'] | undefined> = {
    skip: skipped === undefined ? undefined : { kind: 'offset', offset: skipped + 1 },
    time: time === '' ? undefined : { kind: 'time', timeMs: Number(time) },
    offset: offset === '' ? undefined : { kind: 'offset', offset: Number(offset) },
    latest: { kind: 'latest' },
    earliest: { kind: 'earliest' },
  };
  const reset = targets[to] && { group, topic, partition, target: targets[to] };
  const { answer: plan, error } = useAnswer('planReset', reset, appliedAtMs ?? atMs);
  const isPast = to === 'skip' && plan?.skipped === 0;
  const scopes = new Set(['', ...partitions.flatMap((each) => [each.topic, `${each.topic}:${each.partition}`]), scope]);
  return (
    <div id="reset" tabIndex={-1}>
      <Section title="Reset offsets" aside={appliedAtMs === undefined && 'Dry run: nothing changes yet'} class="steps">
        <div class="ask">
          <Choice label="What" value={scope} set={setScope} of={[...scopes].map((each) => [each, scopeText(each)])} />
          <Choice
            label="To"
            value={to}
            set={setTo}
            of={Object.entries(TARGETS).filter(([key]) => !share || key !== 'skip')}
          />
          {to === 'time' && <TimeField label="Time" value={time} set={setTime} />}
          {to === 'offset' && <Field label="Offset" type="number" value={offset} set={setOffset} />}
        </div>
        <Refusal text={error} />
        {to === 'skip' && !reset && <p>Choose one partition that has records for the group.</p>}
        {isPast && <p>There is nothing to skip: no unread record at offset {whole(skipped!)}.</p>}
        {reset && plan && !isPast && (
          <>
            <Table columns={share ? SHARE_MOVES : MOVES} rows={plan.moves} keyOf={(_, index) => index} />
            <ApplyReset
              key={JSON.stringify(reset)}
              plan={plan}
              isRunning={members !== 0 || plan.members > 0}
              canWait={to === 'skip' || one?.isStuck === true}
              setBusy={(isBusy) => setAppliedAtMs(isBusy ? atMs : undefined)}
              done={() => setTo('')}
            />
            <Command words={commandOf(reset)} />
            <p class="note">
              That is the same dry run. With <code>--execute</code> it does what the button does.
            </p>
          </>
        )}
      </Section>
    </div>
  );
}

/** A scope is empty, `TOPIC` or `TOPIC:PARTITION`. */
function parseScope(scope: string): Pick<Reset, 'topic' | 'partition'> {
  const [topic, partition] = scope.split(':');
  return { topic: topic || undefined, partition: partition === undefined ? undefined : Number(partition) };
}

function scopeText(scope: string): string {
  const { topic, partition } = parseScope(scope);
  if (topic === undefined) return 'All its topics';
  return `${topic}, ${partition === undefined ? 'all partitions' : `partition ${partition}`}`;
}

function effectOf(move: Move) {
  const { from, to, start, end, distance, isExact } = move;
  // Without a commit, its consumer may have been at the end.
  const rest = from === null && `Begins there, and gets ${recordsText({ records: end - to, isExact: false })}. `;
  if (distance === 0) return rest || 'None';
  const records = (
    <a href={recordLink(move, Math.min(from ?? start, to))}>{recordsText({ records: Math.abs(distance), isExact })}</a>
  );
  return distance > 0 ? (
    <>
      {rest}This group never processes {records}
    </>
  ) : (
    <>This group processes {records} again</>
  );
}

function commandOf({ group, topic, partition, target }: Reset): Word[] {
  const words: Word[] = ['groups', 'reset', { operand: group }];
  if (topic !== undefined) words.push('--topic', topic);
  if (partition !== undefined) words.push('--partition', partition);
  if (target.kind === 'time') return [...words, '--to-datetime', new Date(target.timeMs).toISOString()];
  return target.kind === 'offset' ? [...words, '--to-offset', target.offset] : [...words, '--to', target.kind];
}
