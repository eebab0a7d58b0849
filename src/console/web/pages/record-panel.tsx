import { useMemo, useState } from 'preact/hooks';
import { sizeText } from '../../../std/size-text.ts';
import { counted, whole } from '../../format.ts';
import { skipLink } from '../../links.ts';
import { indentJson } from '../../records/indent-json.ts';
import type { Excerpt, RecordRow } from '../../records/record-row.ts';
import { call, useAnswer } from '../api.ts';
import { Copy } from '../parts/command.tsx';
import { Refusal } from '../parts/form.tsx';
import { toastFailure } from '../parts/toast.tsx';
import { useShell } from '../shell/use-frame.ts';
import { clockTime, day, isTime } from '../time.ts';
import { marked } from './record-columns.tsx';

interface Props {
  topic: string;
  row: RecordRow;
  sought: string;
  /** Groups that are stuck or stopped at this record, or shortly before it. */
  groups: readonly { group: string; offset: number; isStuck: boolean }[];
  close(): void;
}

export function RecordPanel({ topic, row: { partition, offset, timeMs }, sought, groups, close }: Props) {
  const place = { topic, partition, offset };
  const [isWhole, setWhole] = useState(false);
  const { answer: record, error } = useAnswer('record', { ...place, isWhole });
  const { isReadOnly } = useShell();
  const value = record?.value;
  const json = useMemo(() => (value?.isText ? indentJson(value.text, value.isCut) : undefined), [value]);
  const content = useMemo(() => value && pieces(json ?? value.text, json !== undefined, sought), [value]);

  const load = async () =>
    new Blob([Uint8Array.from(atob(await call('valueAsBase64', place)), (char) => char.charCodeAt(0))]);
  const asText = async () =>
    value?.isText ? (value.isCut ? (await load()).text() : value.text) : call('valueAsBase64', place);
  async function save(): Promise<void> {
    const href = URL.createObjectURL(await load());
    Object.assign(document.createElement('a'), {
      href,
      download: `${topic}-${partition}-${offset}.${json ? 'json' : 'bin'}`,
    }).click();
    URL.revokeObjectURL(href);
  }

  return (
    <aside class="one" aria-label="The record">
      <header>
        <strong>
          Partition {partition}, offset {whole(offset)}
        </strong>
        {value && (
          <>
            <Copy class="b" text={asText} />
            <button type="button" class="b m" onClick={() => save().catch(toastFailure)}>
              Save
            </button>
          </>
        )}
        <button type="button" class="l" aria-keyshortcuts="Escape" onClick={close}>
          Close
        </button>
      </header>
      {groups
        .toSorted((a, b) => Number(b.isStuck) - Number(a.isStuck))
        .slice(0, 3)
        .map(({ group, isStuck, offset: at }) => (
          <div key={group} class="cut">
            <b>
              {group} {isStuck ? 'is stuck' : 'has stopped'}{' '}
              {at === offset ? 'here' : `${counted(offset - at, 'record')} earlier`}.
            </b>
            {!isReadOnly && (
              <a href={skipLink(group, place, offset)}>{at === offset ? 'Skip it…' : 'Skip up to this one…'}</a>
            )}
          </div>
        ))}
      <Refusal text={error} />
      {record && (
        <dl>
          <dt>Written</dt>
          <dd>{isTime(timeMs) ? `${clockTime(timeMs, 'milliseconds')}, ${day(timeMs)}` : 'no time'}</dd>
          <dt>Key</dt>
          <dd class="mono">
            {record.key ? marked(record.key.text, sought) : <i>none</i>}
            {record.key?.isCut && '…'}
          </dd>
          <dt>Headers</dt>
          <dd class="mono">
            {record.headers.length === 0 && <i>none</i>}
            {record.headers.map((header, i) => (
              <div key={i}>
                {marked(`${header.name}: ${header.value?.text ?? ''}`, sought)}
                {header.value?.isCut && '…'}
              </div>
            ))}
            {record.moreHeaders > 0 && `and ${whole(record.moreHeaders)} more`}
          </dd>
          <dt>Size</dt>
          <dd>{value ? `${sizeText(value.bytes)}${json ? ' of JSON' : kindOf(value)}` : 'no value: a tombstone'}</dd>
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

function coloured(json: string, sought: string) {
  return json.split(/("(?:[^"\\\n]|\\.)*":?)/).map((part, i) =>
    i % 2 === 1 && !part.endsWith(':') ? (
      <span key={i} class="s">
        {marked(part, sought)}
      </span>
    ) : (
      marked(part, sought)
    ),
  );
}
