/** Small inline components for sentences and table cells. */
import type { ComponentChildren } from 'preact';
import { isTime, moment, type Precision } from '../time.ts';

export type Level = 'fine' | 'watch' | 'act';

export function Mark({ level }: { level: Level }) {
  return <i class={`mk ${level}`} />;
}

/** Identifies a broker by a pattern and its id, never by colour. */
export function Pennant({ id, state }: { id: number; state?: 'dim' | 'late' | undefined }) {
  return (
    <span class={`bk ${state ?? ''}`} title={`Broker ${id}${state === 'late' ? ' is behind' : ''}`}>
      <i class={`p${((id + 4) % 5) + 1}`} />
      {id}
    </span>
  );
}

/** Truncates a long name in the middle, because names often differ only at the end. */
export function Name({ text, href }: { text: string; href?: string }) {
  const cut = text.length <= 12 ? text.length : text.length - 8;
  function copy(event: ClipboardEvent): void {
    // Browsers would put a line break between the halves.
    if (getSelection()?.toString().replaceAll('\n', '') !== text) return;
    event.clipboardData?.setData('text/plain', text);
    event.preventDefault();
  }
  const name = (
    <span class="name" title={text} onCopy={copy}>
      <b>{text.slice(0, cut)}</b>
      <s>{text.slice(cut)}</s>
    </span>
  );
  return href === undefined ? (
    name
  ) : (
    <a href={href} aria-label={text}>
      {name}
    </a>
  );
}

export function Bar({ share, level, limit }: { share: number; level?: Level | undefined; limit?: number | undefined }) {
  const percent = (part: number): string => `${Math.min(1, part || 0) * 100}%`;
  return (
    <span class={`bar ${level ?? ''}`}>
      <b style={{ width: percent(share) }} />
      {limit !== undefined && <u style={{ left: percent(limit) }} title="Writes are rejected above this" />}
    </span>
  );
}

/** `least` is the minimum top of the scale, which keeps noise flat. */
export function Spark({
  values,
  level,
  least = 1,
}: {
  values: readonly (number | null)[];
  level?: Level;
  least?: number;
}) {
  const top = Math.max(least, ...values.map(Number));
  const steps = values.map((value, i) =>
    value === null
      ? ''
      : `${typeof values[i - 1] === 'number' ? 'L' : 'M'}${(i * 88) / (values.length - 1 || 1)} ${19 - (value / top) * 17}`,
  );
  return (
    <svg class={`spark ${level ?? ''}`} aria-hidden="true">
      <path d={steps.join('')} />
    </svg>
  );
}

/** Marks an estimate. */
export function About({ children }: { children: ComponentChildren }) {
  return <span class="est">about {children}</span>;
}

export function Time({ ms, precision }: { ms: number; precision?: Precision }) {
  return <time title={isTime(ms) ? new Date(ms).toISOString() : `${ms}`}>{moment(ms, precision)}</time>;
}

/** Renders text from the server, with names in backticks as code. */
export function Words({ text }: { text: string }) {
  return <>{text.split('`').map((part, i) => (i % 2 === 1 ? <code key={i}>{part}</code> : part))}</>;
}
