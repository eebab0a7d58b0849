import { useRef } from 'preact/hooks';
import {
  counted,
  DAY_MS,
  duration,
  HOUR_MS,
  listed,
  MINUTE_MS,
  rate,
  recordsText,
  short,
  whole,
} from '../../format.ts';
import { limitTexts } from '../../limit-texts.ts';
import { jobsLink, recordLink, topicLink } from '../../links.ts';
import type { DataOf } from '../../views/views.ts';
import { call } from '../api.ts';
import { Chart, Legend } from '../parts/chart.tsx';
import { roundUp } from '../parts/chart-scales.ts';
import { DeleteDialog } from '../parts/delete-dialog.tsx';
import { ChangeButton, Effects } from '../parts/dialog.tsx';
import { Head, Section } from '../parts/layout.tsx';
import { Bar, Name } from '../parts/marks.tsx';
import { Table } from '../parts/table.tsx';
import { useShell } from '../shell/use-frame.ts';
import { LimitButtons } from './group-limits.tsx';
import { behind, Outlook } from './group-table.tsx';
import type { PageProps } from './page-props.ts';
import { ProblemList } from './problem-list.tsx';
import { ResetOffsets } from './reset-offsets.tsx';
import { ResendDialog, ShareDetails, ShareFailures, ShareTotals } from './share-group.tsx';

export function Group({ data, query }: PageProps<'group'>) {
  const { name, level, outlook, behindMs, lag, scheduled, members, problems, share, writtenRate, readRate = 0 } = data;
  // A reset that waits for the members to stop must outlast their partitions.
  const hadPartitions = useRef(false);
  hadPartitions.current ||= data.partitions.length > 0;
  const isMirrored = outlook.kind === 'mirrored';
  const canReset = !useShell().isReadOnly && hadPartitions.current && !isMirrored;
  const isLagKnown = outlook.kind !== 'no-coordinator' && outlook.kind !== 'no-leader';
  const deletion = (
    <DeleteDialog
      name={name}
      confirm="Delete group and offsets"
      after="/groups"
      run={() => call('deleteGroup', { group: name, offsets: [...data.offsets] })}
    >
      <Effects
        of={{
          'Offsets deleted for': listed(data.topics) || 'no topic',
          Unread: isLagKnown ? recordsText({ records: lag, isExact: false }) : 'unknown',
          ...(scheduled > 0 && { 'Scheduled jobs given up': whole(scheduled) }),
          'A new consumer starts at': share ? 'share.auto.offset.reset' : 'its auto.offset.reset',
        }}
      />
    </DeleteDialog>
  );
  return (
    <>
      <Head
        above={<a href="/groups">Groups</a>}
        title={<code>{name}</code>}
        facts={[
          <b key="outlook" class={`${level}-t`}>
            <Outlook {...data} />
          </b>,
          share && 'share group',
          isLagKnown &&
            (share
              ? counted(lag, 'unfinished record')
              : `${outlook.kind === 'uncommitted' ? 'up to ' : ''}${counted(lag, 'offset')} behind`),
          scheduled > 0 && `${whole(scheduled)} scheduled for later`,
          ...(share?.settings?.limits ? limitTexts(share.settings.limits) : []),
          members === 0 && outlook.kind !== 'paused' && !isMirrored
            ? 'resumes when its application starts'
            : members && counted(members, 'member'),
          `coordinator: broker ${data.coordinator}`,
        ]}
      >
        {share?.settings?.limits && (
          <LimitButtons group={name} limits={share.settings.limits} isPaused={share.settings.isPaused} />
        )}
        {share?.settings?.deadLetterTopic && (
          <a class="b" href={jobsLink(name, 'dead')}>
            Dead jobs
          </a>
        )}
        {share?.settings?.deadLetterTopic && (
          <ChangeButton class="b" opens={<ResendDialog group={name} />}>
            Resend dead letters…
          </ChangeButton>
        )}
        {canReset && (
          <a class="b" href="#reset">
            Reset offsets…
          </a>
        )}
        {members === 0 && !isMirrored && (
          <ChangeButton class="b risk" opens={deletion}>
            Delete…
          </ChangeButton>
        )}
      </Head>
      {isMirrored && (
        <p class="partial">
          This group's offsets come from a <a href="/mirror">mirror</a>. Consumers that start here wait until it is
          promoted.
        </p>
      )}
      {problems.length > 0 && (
        <Section title={share ? 'Problems' : 'Why'}>
          <ProblemList problems={problems} />
        </Section>
      )}
      {share && <ShareTotals group={name} {...share} />}
      {share && <ShareFailures group={name} {...share} />}
      <div class="cols">
        <Section title="Behind" aside="how long the oldest unread record has waited">
          <Chart
            label="Time behind"
            curve={data.behind}
            unit={duration}
            top={roundUpDuration}
            now={behindMs}
            isAlarming={outlook.kind === 'stuck'}
          />
        </Section>
        <Section title="Written and read" aside={<Legend solid="written" dashed="read" />}>
          <Chart
            label="Records written and read each second"
            curve={data.written}
            second={data.read}
            unit={rate}
            now={writtenRate === undefined ? undefined : `${short(writtenRate)} written, ${short(readRate)} read`}
          />
        </Section>
      </div>
      {share ? (
        <ShareDetails {...share} />
      ) : (
        <Section title="Partitions and members">
          <Partitions {...data} />
        </Section>
      )}
      {canReset && <ResetOffsets key={`${query.topic} ${query.partition} ${query.skip}`} data={data} query={query} />}
    </>
  );
}

function roundUpDuration(ms: number): number {
  const unit = [DAY_MS, HOUR_MS, MINUTE_MS].find((size) => ms > size);
  return unit === undefined ? MINUTE_MS : roundUp(ms / unit) * unit;
}

function Partitions({ partitions, lag: total }: DataOf<'group'>) {
  if (partitions.length === 0) return <p class="note">It has no partitions and no offsets.</p>;
  return (
    <Table
      rows={partitions}
      keyOf={({ topic, partition }) => `${topic} ${partition}`}
      href={(row) => recordLink(row, row.next ?? 0)}
      columns={[
        {
          title: 'Topic',
          cell: ({ topic }) => <Name text={topic} href={topicLink(topic)} />,
          sortBy: ({ topic }) => topic,
        },
        { title: 'No.', class: 'r', width: 48, cell: ({ partition }) => partition },
        {
          title: 'Member',
          class: 'm',
          cell: ({ member = '' }) => <Name text={member} />,
          sortBy: ({ member = '' }) => member,
        },
        { title: 'Host', class: 'w sub', width: 120, cell: ({ host }) => host },
        {
          title: 'Behind',
          class: 'r',
          width: 96,
          cell: ({ isStuck, behindMs }) => <span class={isStuck ? 'act-t' : ''}>{behind(behindMs)}</span>,
          sortBy: ({ behindMs = 0 }) => behindMs,
        },
        {
          title: 'Offset lag',
          class: 'r',
          width: 88,
          cell: ({ lag }) => (lag === undefined ? '–' : short(lag)),
          sortBy: ({ lag = 0 }) => lag,
        },
        {
          title: 'Share of the lag',
          class: 'm',
          cell: ({ lag = 0, isStuck }) => <Bar share={lag / total} level={isStuck ? 'act' : 'fine'} />,
        },
        {
          title: 'Committed',
          class: 'r m',
          width: 120,
          cell: (row) =>
            row.committed === undefined ? 'none' : <a href={recordLink(row, row.committed)}>{whole(row.committed)}</a>,
        },
      ]}
    />
  );
}
