import { useState } from 'preact/hooks';
import { groupLink, link, topicLink } from '../../links.ts';
import type { Shell } from '../../views/frame.ts';
import { type AnswerOf, useAnswer } from '../api.ts';
import { CreateTopic } from '../pages/create-topic.tsx';
import { RAIL } from '../pages/pages.ts';
import { dialog, Modal } from '../parts/dialog.tsx';
import { logOut } from './login.tsx';
import { navigate } from './navigation.ts';
import { nextTheme } from './theme.ts';
import { useShell } from './use-frame.ts';

interface Entry {
  readonly text: string;
  readonly kind: string;
  run(): void;
}

const SHOWN_MAX = 10;

const to = (text: string, kind: string, href: string): Entry => ({ text, kind, run: () => navigate(href) });

function entriesOf({ topics, groups, brokers }: AnswerOf<'names'>, { isReadOnly, user }: Shell): Entry[] {
  const changes = [
    { text: 'Create a topic', kind: 'Action', run: () => dialog.set(<CreateTopic />) },
    ...groups.map((name) => to(`Reset offsets of ${name}`, 'Action, with a dry run', `${groupLink(name)}#reset`)),
  ];
  return [
    ...RAIL.map(({ page, title, letter }) => to(title, `Page, g ${letter}`, link(page))),
    ...topics.map((name) => to(name, 'Topic', topicLink(name))),
    ...groups.map((name) => to(name, 'Group', groupLink(name))),
    ...brokers.map((id) => to(`Broker ${id}`, 'Broker', link('brokers', { id }))),
    ...topics.map((topic) => to(`Messages in ${topic}`, 'Search or live', link('messages', { topic }))),
    ...(isReadOnly ? [] : changes),
    { text: 'Change the theme', kind: 'Action', run: nextTheme },
    ...(user === undefined ? [] : [{ text: `Log out ${user}`, kind: 'Action', run: logOut }]),
  ];
}

export function Palette() {
  const { answer = { topics: [], groups: [], brokers: [] } } = useAnswer('names', {});
  const [{ typed, at }, setState] = useState({ typed: '', at: 0 });
  const words = typed.trim().toLowerCase().split(/\s+/);
  const begins = ({ text }: Entry): number => Number(text.toLowerCase().startsWith(words[0]!));
  const found = entriesOf(answer, useShell())
    .filter(({ text }) => words.every((word) => text.toLowerCase().includes(word)))
    .sort((some, other) => begins(other) - begins(some))
    .slice(0, SHOWN_MAX);
  if (found.length === 0)
    found.push(to(`No match for “${typed}”`, 'Look for it in messages', link('messages', { text: typed })));

  function choose(entry: Entry | undefined): void {
    dialog.set(undefined);
    entry?.run();
  }

  function press(event: KeyboardEvent): void {
    const by = { ArrowDown: 1, ArrowUp: found.length - 1 }[event.key];
    if (by !== undefined) setState({ typed, at: (at + by) % found.length });
    else if (event.key === 'Enter') choose(found[at]);
    else return;
    event.preventDefault();
  }

  return (
    <Modal class="palette" aria-label="Find anything">
      <input
        type="text"
        role="combobox"
        aria-label="Find"
        aria-expanded
        aria-controls="found"
        aria-activedescendant={`found-${at}`}
        placeholder="Topic, group, broker, page or action"
        onInput={({ currentTarget }) => setState({ typed: currentTarget.value, at: 0 })}
        onKeyDown={press}
      />
      <div role="listbox" id="found">
        {found.map((entry, i) => (
          <div
            key={i}
            id={`found-${i}`}
            role="option"
            tabIndex={-1}
            aria-selected={i === at}
            onClick={() => choose(entry)}
            onKeyDown={press}
          >
            <span>{entry.text}</span>
            <small>{entry.kind}</small>
          </div>
        ))}
      </div>
    </Modal>
  );
}
