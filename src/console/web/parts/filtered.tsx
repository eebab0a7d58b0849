import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { counted, whole } from '../../format.ts';

interface Props<Row> {
  rows: readonly Row[];
  noun: string;
  children(rows: readonly Row[]): ComponentChildren;
}

export function Filtered<Row extends { readonly name: string }>({ rows, noun, children }: Props<Row>) {
  const [typed, setTyped] = useState('');
  const shown = rows.filter(({ name }) => name.toLowerCase().includes(typed.trim().toLowerCase()));
  return (
    <>
      <div class="row filter">
        <input
          id="filter"
          type="search"
          placeholder="Filter by name"
          aria-label="Filter by name"
          onInput={({ currentTarget }) => setTyped(currentTarget.value)}
        />
        <span class="sub" role="status">
          {typed && `${whole(shown.length)} of `}
          {counted(rows.length, noun)}
        </span>
      </div>
      {shown.length > 0 ? (
        children(shown)
      ) : (
        <p class="note">
          No {noun} matches this filter. <kbd>Esc</kbd> clears it.
        </p>
      )}
    </>
  );
}
