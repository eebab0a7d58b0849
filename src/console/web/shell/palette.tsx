import { useState } from 'preact/hooks';
import { useAnswer } from '../api.ts';
import { dialog, Modal } from '../parts/dialog.tsx';
import { type Entry, entriesFor } from './palette-entries.tsx';
import { useShell } from './use-frame.ts';

export function Palette() {
  const { answer = { topics: [], groups: [], queues: [], brokers: [] } } = useAnswer('names', {});
  const [{ typed, at }, setState] = useState({ typed: '', at: 0 });
  const found = entriesFor(typed.trim(), answer, useShell());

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
        placeholder="Topic, group, job, key, broker or action"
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
