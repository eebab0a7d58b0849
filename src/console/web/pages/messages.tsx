import { useEffect, useState } from 'preact/hooks';
import { HOUR_MS } from '../../format.ts';
import { link, type Query } from '../../links.ts';
import type { DataOf } from '../../views/views.ts';
import { HasTypedFilters } from '../parts/applied-filters.tsx';
import { Command } from '../parts/command.tsx';
import { Choice, Field } from '../parts/form.tsx';
import { Empty, Head } from '../parts/layout.tsx';
import { navigate } from '../shell/navigation.ts';
import { isTime, localIso } from '../time.ts';
import { LiveRecords } from './live-records.tsx';
import type { PageProps } from './page-props.ts';
import { SearchResults } from './search-results.tsx';

const STARTS = { newest: 'Newest', time: 'A time…', offset: 'An offset…', oldest: 'Oldest' };

export function Messages({ data, query }: PageProps<'messages'>) {
  // Put the default topic into the URL, or the default could change during a search.
  useEffect(() => {
    if (query.topic === undefined && data.topic !== undefined)
      navigate(link('messages', { ...query, topic: data.topic }), 'replaceState');
  }, [query.topic, data.topic]);
  if (data.topic === undefined) {
    return (
      <>
        <Head title="Messages" />
        <Empty title="There is no topic to read yet">
          <Command words={['topics', 'create', 'first.topic']} />
        </Empty>
      </>
    );
  }
  return <TopicMessages data={data} topic={data.topic} query={query} />;
}

/** The URL holds the whole query, so that it can be shared. */
function TopicMessages({ data, topic, query }: { data: DataOf<'messages'>; topic: string; query: Query }) {
  const { text = '', key = '', field = '', partition = '' } = query;
  const from = Object.hasOwn(STARTS, query.from ?? '') ? (query.from as keyof typeof STARTS) : 'newest';
  const at = Number(query.at ?? 0);
  const isLive = query.live !== undefined;
  const [run, setRun] = useState(0);
  const [draft, setDraft] = useState<{ of: string; text?: string; key?: string; field?: string; at?: string }>();
  const question = link('messages', { ...query, topic });
  const typed = draft?.of === question ? draft : { of: question };
  const typedAt = typed.at && `${from === 'time' ? new Date(typed.at).getTime() : typed.at}`;

  const filters = { text: (typed.text ?? text).trim(), key: typed.key ?? key, field: (typed.field ?? field).trim() };
  const isTyped =
    filters.text !== text.trim() ||
    filters.key !== key ||
    filters.field !== field.trim() ||
    Number(typedAt ?? at) !== at;

  function ask(changes: Query): void {
    const next = link('messages', { ...query, topic, ...filters, at: typedAt ?? query.at, ...changes });
    if (next === question) setRun(run + 1);
    else navigate(next);
  }

  function submit(event: Event): void {
    event.preventDefault();
    ask({});
  }

  const selection = { topic, text, key, field, partition: partition === '' ? undefined : Number(partition) };
  const numbers = Array.from({ length: data.partitionCount }, (_, i) => [`${i}`, `${i}`] as const);
  return (
    <>
      <Head
        title={
          <>
            Messages in <code>{topic}</code>
          </>
        }
      >
        <fieldset class="seg" aria-label="Mode">
          <button type="button" aria-pressed={!isLive} onClick={() => ask({ live: undefined })}>
            Search
          </button>
          <button
            type="button"
            aria-pressed={isLive}
            aria-keyshortcuts={isLive ? undefined : 'Space'}
            onClick={() => ask({ live: '1' })}
          >
            Live
          </button>
        </fieldset>
      </Head>
      <form class="ask" onSubmit={submit}>
        <Choice
          label="Topic"
          value={topic}
          set={(name) => ask({ topic: name, partition: '', from: '', at: '' })}
          of={data.topics.map((name) => [name, name])}
        />
        <Choice
          label="Partitions"
          value={partition}
          set={(number) => ask({ partition: number })}
          of={[['', `All ${numbers.length}`], ...numbers]}
        />
        {!isLive && (
          <Choice
            label="From"
            value={from}
            set={(start) => ask({ from: start, at: start === 'time' ? `${Date.now() - HOUR_MS}` : '' })}
            of={Object.entries(STARTS)}
          />
        )}
        {!isLive && from === 'time' && (
          <Field
            label="Time"
            type="datetime-local"
            value={typed.at ?? (isTime(at) ? localIso(at).slice(0, 19) : '')}
            set={(time) => setDraft({ ...typed, at: time })}
          />
        )}
        {!isLive && from === 'offset' && (
          <Field
            label="Offset"
            type="number"
            value={typed.at ?? `${at}`}
            set={(offset) => setDraft({ ...typed, at: offset })}
          />
        )}
        <div class="filters">
          <label class="f grow">
            Text in key, value or headers
            <input
              id="filter"
              type="search"
              spellcheck={false}
              autocomplete="off"
              value={typed.text ?? text}
              onInput={({ currentTarget }) => setDraft({ ...typed, text: currentTarget.value })}
            />
          </label>
          <Field label="Exact key" value={typed.key ?? key} set={(value) => setDraft({ ...typed, key: value })} />
          <Field
            label="JSON field"
            placeholder="user.id = 7"
            value={typed.field ?? field}
            set={(value) => setDraft({ ...typed, field: value })}
          />
          <button type="submit" class="b">
            Find
          </button>
        </div>
      </form>
      <HasTypedFilters.Provider value={isTyped}>
        {isLive ? (
          <LiveRecords key={question + run} selection={selection} stops={data.stops} />
        ) : (
          <SearchResults key={question + run} search={{ ...selection, from, at }} stops={data.stops} ask={ask} />
        )}
      </HasTypedFilters.Provider>
    </>
  );
}
