import type { ComponentChildren } from 'preact';
import { useShell } from '../shell/use-frame.ts';

interface HeadProps {
  title: ComponentChildren;
  /** Styles the title as a summary sentence. */
  isSentence?: boolean;
  above?: ComponentChildren;
  /** Falsy entries are omitted. */
  facts?: readonly ComponentChildren[];
  /** Buttons. */
  children?: ComponentChildren;
}

export function Head({ title, isSentence, above, facts = [], children }: HeadProps) {
  const { isStale } = useShell();
  const shown = facts.filter(Boolean);
  return (
    <div class="head">
      <div>
        {above && <p class="sub">{above}</p>}
        <h1 class={isSentence ? 'say' : 't'}>{title}</h1>
        <p class="facts">
          {isStale && shown.length > 0 && <b>Last known:</b>}
          {shown.map((fact, i) => (
            <span key={i}>{fact}</span>
          ))}
        </p>
      </div>
      {children && <div class="row">{children}</div>}
    </div>
  );
}

interface SectionProps {
  title: string;
  /** At the right of the title: a link, or a remark. */
  aside?: ComponentChildren;
  class?: string;
  children: ComponentChildren;
}

export function Section({ title, aside, class: style = '', children }: SectionProps) {
  return (
    <section class={`sec ${style}`} aria-label={title}>
      <header>
        <h2>{title}</h2>
        {typeof aside === 'string' ? <span class="sub">{aside}</span> : aside}
      </header>
      {children}
    </section>
  );
}

export function Empty({ title, children }: { title: ComponentChildren; children?: ComponentChildren }) {
  return (
    <div class="empty">
      <h2>{title}</h2>
      {children}
    </div>
  );
}

export function Loading({ hasColumns }: { hasColumns: boolean | undefined }) {
  const rows = (length: number) => (
    <ul class="sec">
      {Array.from({ length }, (_, i) => (
        <li key={i} />
      ))}
    </ul>
  );
  return (
    <div class="loading" role="status" aria-label="Loading">
      <div class="head" />
      {hasColumns ? (
        <div class="cols">
          {rows(8)}
          {rows(8)}
          {rows(5)}
          {rows(5)}
        </div>
      ) : (
        rows(12)
      )}
    </div>
  );
}
