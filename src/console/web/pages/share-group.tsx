/** The parts of a group's page that only share groups have. */
import { NO_REASON } from '../../../client/operations/jobs/job-filter.ts';
import { printable } from '../../../std/printable.ts';
import { counted, listed, short, whole } from '../../format.ts';
import { jobsLink, link, recordLink, topicLink } from '../../links.ts';
import { sum } from '../../sum.ts';
import type { DataOf } from '../../views/views.ts';
import { call, useAnswer } from '../api.ts';
import { Command } from '../parts/command.tsx';
import { Dialog, Effects } from '../parts/dialog.tsx';
import { Refusal } from '../parts/form.tsx';
import { Section } from '../parts/layout.tsx';
import { Name, Time } from '../parts/marks.tsx';
import { type Column, Table } from '../parts/table.tsx';
import { toast } from '../parts/toast.tsx';
import { ConfigValue } from './config-value.tsx';

type Share = NonNullable<DataOf<'group'>['share']>;
type Row = Share['positions'][number];

const COUNTS = [
  { name: 'waiting', title: 'Waiting', meaning: 'for a worker' },
  { name: 'running', title: 'Running', meaning: 'locked by a worker', list: 'running' },
  { name: 'delayed', title: 'In backoff', meaning: 'until the next attempt', list: 'retrying' },
  { name: 'archiving', title: 'Archiving', meaning: 'dead letter pending', isRare: true },
  { name: 'scheduled', title: 'Scheduled', meaning: 'not due yet', isRare: true, list: 'scheduled' },
  { name: 'accepted', title: 'Accepted', meaning: 'so far' },
  { name: 'retried', title: 'Retried', meaning: 'attempts so far' },
  { name: 'dead', title: 'Dead', meaning: 'given up', list: 'dead' },
  { name: 'deleted', title: 'Deleted', meaning: 'never processed', isRare: true },
] as const;

function countOf({ counts, scheduled, openDead }: Row, name: (typeof COUNTS)[number]['name']): number | null {
  if (name === 'dead') return openDead;
  return name === 'scheduled' ? scheduled : (counts?.[name] ?? null);
}

function countsOf(positions: readonly Row[]) {
  if (positions.every(({ counts }) => counts === null)) return [];
  const totals = COUNTS.map((each) => ({ ...each, total: sum(positions, (row) => countOf(row, each.name) ?? 0) }));
  return totals.filter((each) => each.total > 0 || !('isRare' in each));
}

export function ShareTotals({ group, positions, settings }: Share & { group: string }) {
  const counts = countsOf(positions);
  const died = sum(positions, (row) => row.counts?.dead ?? 0);
  return counts.length === 0 ? null : (
    <Section title="Records" aside={positions.some(({ isOffline }) => isOffline) && 'without the offline partitions'}>
      <dl class="totals">
        {counts.map(({ name, title, meaning, total, ...rest }) => (
          <div key={title}>
            <dt>{title}</dt>
            <dd class="big">
              {'list' in rest && (name !== 'dead' || settings?.deadLetterTopic) ? (
                <a href={jobsLink(group, rest.list)} aria-label={`${title}: ${short(total)}. List the jobs`}>
                  {short(total)}
                </a>
              ) : (
                short(total)
              )}
            </dd>
            <dd class="sub">{name === 'dead' && total < died ? `not handled, of ${short(died)} so far` : meaning}</dd>
          </div>
        ))}
      </dl>
    </Section>
  );
}

export function ShareFailures({ group, failures, settings }: Share & { group: string }) {
  return failures.length === 0 ? null : (
    <Section title="Latest failures" aside="by reason, since the partitions' leaders last changed">
      <Table
        rows={failures}
        keyOf={({ reason }) => reason}
        columns={[
          {
            title: 'Reason',
            cell: ({ reason }) => (reason ? <span class="mono">{printable(reason)}</span> : <i>none given</i>),
          },
          {
            title: 'Attempts',
            class: 'r',
            width: 80,
            cell: ({ attempts }) => short(attempts),
            sortBy: ({ attempts }) => attempts,
          },
          {
            title: 'Died',
            class: 'r',
            width: 64,
            cell: ({ dead, reason }) =>
              dead > 0 && settings?.deadLetterTopic ? (
                <a href={jobsLink(group, 'dead', { reasonLike: reason || NO_REASON })}>{short(dead)}</a>
              ) : (
                short(dead)
              ),
            sortBy: ({ dead }) => dead,
          },
          { title: 'Latest', class: 'r m', width: 120, cell: ({ timeMs }) => <Time ms={timeMs} precision="seconds" /> },
          { title: 'Record', class: 'r', width: 64, cell: (row) => <a href={recordLink(row, row.offset)}>View</a> },
        ]}
      />
    </Section>
  );
}

export function ShareDetails({ positions, members, settings }: Share) {
  const figure = (title: string, style: string, of: (row: Row) => number | null): Column<Row> => ({
    title,
    class: style,
    width: 80,
    cell: (row) => (of(row) === null ? '–' : short(of(row)!)),
    sortBy: (row) => of(row) ?? -1,
  });
  const columns: Column<Row>[] = [
    { title: 'Topic', cell: ({ topic }) => <Name text={topic} href={topicLink(topic)} /> },
    { title: 'No.', class: 'r', width: 48, cell: ({ partition }) => partition },
    { title: 'Start offset', class: 'r', width: 112, cell: startOf },
    figure('Lag', 'r', ({ lag }) => lag),
    ...countsOf(positions).map(({ name, title }, at) =>
      figure(title, at < 3 ? 'r m' : 'r w', (row) => countOf(row, name)),
    ),
  ];
  const topic = settings?.deadLetterTopic;
  return (
    <>
      <Section title="Partitions" aside="all records before the start offset are finished">
        <Table rows={positions} keyOf={(row) => `${row.topic} ${row.partition}`} columns={columns} />
      </Section>
      <div class="cols">
        {settings && (
          <Section
            title="Configs"
            aside={topic ? <a href={link('messages', { topic })}>View dead letters</a> : 'no dead-letter topic'}
          >
            <Table
              rows={Object.entries(settings.configs)}
              keyOf={([name]) => name}
              columns={[
                { title: 'Config', cell: ([name]) => <Name text={name} /> },
                { title: 'Value', width: 140, cell: ([name, value]) => <ConfigValue name={name} value={value} /> },
              ]}
            />
          </Section>
        )}
        {members.length > 0 && (
          <Section title="Members">
            <Table
              rows={members}
              keyOf={({ memberId }) => memberId}
              columns={[
                { title: 'Client', cell: ({ clientId }) => <Name text={clientId} /> },
                { title: 'Host', class: 'sub', width: 120, cell: ({ clientHost }) => clientHost.replace(/^\//, '') },
                { title: 'Partitions', class: 'r', width: 80, cell: ({ partitions }) => partitions.length },
              ]}
            />
          </Section>
        )}
      </div>
    </>
  );
}

function startOf(row: Row) {
  if (row.start !== null) return <a href={recordLink(row, row.start)}>{whole(row.start)}</a>;
  return row.isOffline ? 'offline' : 'not started';
}

export function ResendDialog({ group }: { group: string }) {
  const { answer: plan, error } = useAnswer('planResend', { group });
  return (
    <Dialog
      title="Send the dead letters again?"
      confirm={plan?.records ? `Send ${counted(plan.records, 'job')}` : 'Send'}
      submit={
        plan?.records
          ? async () => toast(await call('resendDeadLetters', { group, until: plan.ends, planned: plan.records }))
          : undefined
      }
    >
      <Refusal text={error} />
      {!plan && !error && <p role="status">Reading the dead letters…</p>}
      {plan && (
        <>
          <p>
            {plan.records === 0
              ? 'There is nothing new to send.'
              : plan.copies === 0
                ? 'They run again in this group only.'
                : `${counted(plan.copies, 'job becomes a new record', 'jobs become new records')}, which other groups of the topic get too.`}
          </p>
          <Effects
            of={{
              From: plan.deadLetterTopic,
              ...(plan.copies > 0 && { To: listed(plan.topics) }),
              ...(plan.duplicates > 0 && { 'Duplicates left out': whole(plan.duplicates) }),
              ...(plan.handled > 0 && { 'Already retried or discarded': whole(plan.handled) }),
              ...(plan.skipped > 0 && { 'Cannot be sent': whole(plan.skipped) }),
            }}
          />
          <Refusal text={plan.problems[0]} />
          <Command words={['groups', 'resend', { operand: group }, '--execute']} />
        </>
      )}
    </Dialog>
  );
}
