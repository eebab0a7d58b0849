import { useEffect, useState } from 'preact/hooks';
import { HOUR_MS } from '../../format.ts';
import { link, type Query } from '../../links.ts';
import type { DataOf } from '../../views/views.ts';
import { HasTypedFilters } from '../parts/applied-filters.tsx';
import { Command } from '../parts/command.tsx';
import { Choice, Field, TimeField } from '../parts/form.tsx';
import { Empty, Head } from '../parts/layout.tsx';
import { Name } from '../parts/marks.tsx';
import { Table } from '../parts/table.tsx';
import { navigate } from '../shell/navigation.ts';
import { LiveRecords } from './live-records.tsx';
import type { PageProps } from './page-props.ts';
import { SearchResults } from './search-results.tsx';

const STARTS = { newest: 'Newest', time: 'A time…', offset: 'An offset…', oldest: 'Oldest' };

export function Messages({ data, query }: PageProps<'messages'>) {
  // A search in the default topic would find nothing, and make the record look missing.
  const needsTopic = query.topic === undefined && query.text !== undefined && data.topics.length > 1;
  // Put the default topic into the URL, or the default could change during a search.
  useEffect(() => {
    if (query.topic === undefined && data.topic !== undefined && !needsTopic)
      navigate(link('messages', { ...query, topic: data.topic }), 'replaceState');
  }, [query.topic, data.topic, needsTopic]);
  if (needsTopic) return <TopicChoice topics={data.topics} query={query} />;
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

function TopicChoice({ topics, query }: { topics: readonly string[]; query: Query }) {
  const href = (topic: string): string => link('messages', { ...query, topic });
  return (
    <>
      <Head title="Messages" facts={[`Choose the topic to search for “${query.text}”`]} />
      <Table
        rows={topics.toSorted()}
        keyOf={(topic) => topic}
        href={href}
        columns={[{ title: 'Topic', cell: (topic) => <Name text={topic} href={href(topic)} /> }]}
      />
    </>
  );
}

/** The URL holds the whole query, so that it can be shared. */
function TopicMessages({ data, topic, query }: { data: DataOf<'messages'>; topic: string; query: Query }) {
  const { text = '', key = '', field = '', partition = '', until = '' } = query;
  const from = Object.hasOwn(STARTS, query.from ?? '') ? (query.from as keyof typeof STARTS) : 'newest';
  const at = Number(query.at ?? 0);
  const isLive = query.live !== undefined;
  const [run, setRun] = useState(0);
  const [draft, setDraft] = useState<
    { of: string } & Partial<Record<'text' | 'key' | 'field' | 'at' | 'until', string>>
  >();
  const question = link('messages', { ...query, topic });
  const typed = draft?.of === question ? draft : { of: question };

  const filters = {
    text: (typed.text ?? text).trim(),
    key: typed.key ?? key,
    field: (typed.field ?? field).trim(),
    until: typed.until ?? until,
  };
  const isTyped =
    filters.text !== text.trim() ||
    filters.key !== key ||
    filters.field !== field.trim() ||
    filters.until !== until ||
    Number(typed.at ?? at) !== at;

  function ask(changes: Query): void {
    const next = link('messages', { ...query, topic, ...filters, at: typed.at ?? query.at, ...changes });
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
          <TimeField label="Time" value={typed.at ?? `${at}`} set={(time) => setDraft({ ...typed, at: time })} />
        )}
        {!isLive && from === 'offset' && (
          <Field
            label="Offset"
            type="number"
            value={typed.at ?? `${at}`}
            set={(offset) => setDraft({ ...typed, at: offset })}
          />
        )}
        {!isLive && (
          <TimeField label="Before" value={filters.until} set={(time) => setDraft({ ...typed, until: time })} />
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
          <SearchResults
            key={question + run}
            search={{ ...selection, from, at, untilMs: until === '' ? undefined : Number(until) }}
            stops={data.stops}
            ask={ask}
          />
        )}
      </HasTypedFilters.Provider>
    </>
  );
}
