import { Fragment } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { inWrittenOrder } from '../../../std/printable.ts';
import { sizeText } from '../../../std/size-text.ts';
import { counted, whole } from '../../format.ts';
import { groupLink, link, skipLink } from '../../links.ts';
import { indentJson } from '../../records/indent-json.ts';
import type { Excerpt, RecordRow } from '../../records/record-row.ts';
import { call, useAnswer } from '../api.ts';
import { Copy } from '../parts/command.tsx';
import { ChangeButton } from '../parts/dialog.tsx';
import { Refusal } from '../parts/form.tsx';
import { toastFailure } from '../parts/toast.tsx';
import { saveFile } from '../save-file.ts';
import { useShell } from '../shell/use-frame.ts';
import { clockTime, day, isTime, ZONE } from '../time.ts';
import { JobFacts } from './job-facts.tsx';
import { marked } from './record-columns.tsx';
import { ResendRecord } from './resend-record.tsx';
import { SchemaOfRecord } from './schema-note.tsx';
import type { Outcome } from './use-outcomes.tsx';

interface Props {
  topic: string;
  row: RecordRow;
  outcome: Outcome | undefined;
  sought: string;
  /** Groups that are stuck or stopped at this record, or shortly before it, and in how many other partitions. */
  groups: readonly { group: string; offset: number; isStuck: boolean; others: number }[];
  close(): void;
}

const WARNINGS: Partial<Record<Outcome, string>> = {
  aborted: 'Its transaction was aborted, so read_committed consumers never get it.',
  open: 'Its transaction is still open, so read_committed consumers wait before it.',
  unknown: 'It is not known whether its transaction was committed.',
};

export function RecordPanel({ topic, row: { partition, offset, timeMs }, outcome, sought, groups, close }: Props) {
  const place = { topic, partition, offset };
  const [isWhole, setWhole] = useState(false);
  const [version, setVersion] = useState(0);
  const { answer: record, error } = useAnswer('record', { ...place, isWhole }, version);
  const { isReadOnly } = useShell();
  const warning = outcome && WARNINGS[outcome];
  const value = record?.value;
  const isDecoded = record?.valueSchema !== undefined && record.valueSchema.problem === undefined;
  const json = useMemo(() => (value && record.isJson ? indentJson(value.text) : undefined), [value]);
  const content = useMemo(
    () => value && pieces(inWrittenOrder(json ?? value.text), json !== undefined, sought),
    [value],
  );

  const load = async () =>
    new Blob([
      Uint8Array.from(atob(await call('valueAsBase64', { ...place, isDecoded: true })), (char) => char.charCodeAt(0)),
    ]);
  const asText = async () =>
    value?.isText ? (value.isCut ? (await load()).text() : value.text) : call('valueAsBase64', place);
  const save = async () => saveFile(`${topic}-${partition}-${offset}.${json ? 'json' : 'bin'}`, await load());

  return (
    <aside class="one" aria-label="The record">
      <header>
        <strong>
          Partition {partition}, <span class="nw">offset {whole(offset)}</span>
        </strong>
        {value && (
          <>
            <Copy class="b" text={asText} />
            <button type="button" class="b m" onClick={() => save().catch(toastFailure)}>
              Save
            </button>
          </>
        )}
        <ChangeButton class="b" opens={<ResendRecord source={place} warning={warning} />}>
          Resend…
        </ChangeButton>
        <button type="button" class="l" aria-keyshortcuts="Escape" onClick={close}>
          Close
        </button>
      </header>
      {warning && (
        <div class="cut">
          {warning}
          {outcome === 'open' && <a href={link('transactions')}>Open transactions</a>}
        </div>
      )}
      {groups
        .toSorted((a, b) => Number(b.isStuck) - Number(a.isStuck))
        .slice(0, 3)
        .map(({ group, isStuck, offset: at, others }) => (
          <div key={group} class="cut">
            <b>
              {group} {isStuck ? 'is stuck' : 'has stopped'}{' '}
              {at === offset ? 'here' : `${counted(offset - at, 'record')} earlier`}
              {others > 0 && `, and in ${counted(others, 'other partition')}`}.
            </b>
            {others > 0 && (
              <>
                This record may only be waiting. <a href={groupLink(group)}>View the group</a>
              </>
            )}
            {others === 0 && !isReadOnly && (
              <a href={skipLink(group, place, offset)}>{at === offset ? 'Skip it…' : 'Skip up to this one…'}</a>
            )}
          </div>
        ))}
      <Refusal text={error} />
      {record && record.jobs.length > 0 && (
        <div class="jobs">
          {record.jobs.map((job) => (
            <JobFacts
              key={`${job.group} ${job.topic}`}
              group={job.group}
              job={job}
              changed={() => setVersion(version + 1)}
            />
          ))}
        </div>
      )}
      {record && (
        <dl>
          <dt>Written</dt>
          <dd>{isTime(timeMs) ? `${clockTime(timeMs, 'milliseconds')}, ${day(timeMs)} (${ZONE})` : 'no time'}</dd>
          <dt>Key</dt>
          <dd class="mono">
            {record.key ? marked(inWrittenOrder(record.key.text), sought) : <i>none</i>}
            {record.key?.isCut && '…'}
            {record.keyFilter && <a href={link('messages', { topic, key: record.keyFilter })}>All with this key</a>}
          </dd>
          <dt>Headers</dt>
          <dd class="mono">
            {record.headers.length === 0 && <i>none</i>}
            {record.headers.map((header, i) => (
              <div key={i}>
                {marked(inWrittenOrder(`${header.name}: ${header.value?.text ?? ''}`), sought)}
                {header.value?.isCut && '…'}
              </div>
            ))}
            {record.moreHeaders > 0 && `and ${whole(record.moreHeaders)} more`}
          </dd>
          {(
            [
              ['Key schema', record.keySchema],
              ['Schema', record.valueSchema],
            ] as const
          ).map(
            ([title, note]) =>
              note && (
                <Fragment key={title}>
                  <dt>{title}</dt>
                  <dd>
                    <SchemaOfRecord note={note} />
                  </dd>
                </Fragment>
              ),
          )}
          <dt>Size</dt>
          <dd>
            {isDecoded
              ? `${sizeText(record.storedBytes!)}, shown as JSON`
              : value
                ? `${sizeText(value.bytes)}${json ? ' of JSON' : kindOf(value)}`
                : 'no value: a tombstone'}
          </dd>
        </dl>
      )}
      {value?.isCut && (
        <div class="cut">
          Showing the start of {sizeText(value.bytes)}.
          {isWhole ? (
            ' Save to get it all.'
          ) : (
            <button type="button" onClick={() => setWhole(true)}>
              Show all of it
            </button>
          )}
        </div>
      )}
      <section class="json" aria-label="Value">
        {content}
      </section>
    </aside>
  );
}

function kindOf({ isText, text }: Excerpt): string {
  if (!isText) return ', not text: shown as bytes, copied as Base64';
  return text.trimStart().startsWith('{') ? ' of text that is not valid JSON' : ' of text';
}

const COLOURED_PIECES = 12;

/** Splits the text, so that the browser lays out only the visible pieces. */
function pieces(text: string, isJson: boolean, sought: string) {
  return text
    .match(/.{1,4000}(?:\n|$)|.{1,4000}/gsu)
    ?.map((piece, i) => (
      <div key={i}>{isJson && i < COLOURED_PIECES ? coloured(piece, sought) : marked(piece, sought)}</div>
    ));
}

/** A match may begin or end within a string, so the strings are located in the whole text. */
function coloured(json: string, sought: string) {
  const mask = json.replace(/"(?:[^"\\\n]|\\.)*":?/g, (text) => (text.endsWith(':') ? ' ' : '"').repeat(text.length));
  return marked(json, sought, (part, at) =>
    [...mask.slice(at, at + part.length).matchAll(/"+|[^"]+/g)].map(({ 0: run, index }) => {
      const text = part.slice(index, index + run.length);
      return run.startsWith('"') ? (
        <span key={index} class="s">
          {text}
        </span>
      ) : (
        text
      );
    }),
  );
}
