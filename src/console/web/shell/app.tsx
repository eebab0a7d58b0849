import type { FunctionComponent } from 'preact';
import { useLayoutEffect } from 'preact/hooks';
import { parseLink, type Query } from '../../links.ts';
import type { Frame } from '../../views/frame.ts';
import { PAGES, type Page } from '../pages/pages.ts';
import { dialog } from '../parts/dialog.tsx';
import { Empty, Loading } from '../parts/layout.tsx';
import { Toast } from '../parts/toast.tsx';
import { moment, ZONE } from '../time.ts';
import { place } from './navigation.ts';
import { Rail } from './rail.tsx';
import { RETRY_MS, ShellContext, useFrame } from './use-frame.ts';

export function App({ first }: { first: Frame }) {
  const current = place.use();
  const { frame, lostMs, retry } = useFrame(current.href, first);
  const { page: name, query } = parseLink(current.href);
  const page = Object.entries<Page<never>>(PAGES).find(([key]) => key === name)?.[1];
  const shell = { ...frame.shell, isStale: frame.shell.isStale || lostMs !== undefined };
  // When only the query changes, keep the page until the new data arrives, so that a field keeps its focus.
  const shown = parseLink(frame.href);
  const { data, error } = shown.page === name ? frame : ({} as Partial<Frame>);
  const hasData = data !== undefined;
  const outage = lostMs === undefined ? shell.outage : { sinceMs: lostMs, retryMs: RETRY_MS };

  useLayoutEffect(() => {
    document.title = [query.name ?? query.topic ?? page?.title ?? 'No such page', shell.name, 'Flotilla'].join(' · ');
    dialog.set(undefined);
  }, [current]);
  useLayoutEffect(() => {
    const target = document.getElementById(current.anchor || 'main');
    if (current.anchor !== '') target?.scrollIntoView();
    if (current.anchor !== '' || !target?.contains(document.activeElement)) target?.focus({ preventScroll: true });
  }, [current, hasData]);

  function content() {
    if (page === undefined)
      return (
        <Empty title="There is no such page">
          <a href="/">Go to overview</a>
        </Empty>
      );
    const View = page.View as FunctionComponent<{ data: unknown; query: Query }>;
    if (hasData) return <View key={shown.query.name} data={data} query={shown.query} />;
    const reason = error ?? shell.outage?.reason;
    if (reason === undefined) return <Loading hasColumns={page.hasColumns} />;
    return (
      <Empty title="This page cannot be shown">
        <p role="alert">{reason}</p>
      </Empty>
    );
  }

  const missing = hasData && !outage ? [...shell.gaps, ...(error === undefined ? [] : [error])] : [];
  return (
    <ShellContext.Provider value={shell}>
      <a class="skip" href="#main">
        Skip to content
      </a>
      {outage && (
        <div class="lost" role="alert">
          <strong>
            {lostMs === undefined ? 'No broker has' : 'The console has not'} responded since{' '}
            {moment(outage.sinceMs, 'seconds')}.
          </strong>
          {hasData && 'Showing the last known data. '}Retrying within {outage.retryMs / 1000} s.
          <button type="button" onClick={retry}>
            Try now
          </button>
        </div>
      )}
      {!outage && hasData && shell.lateSinceMs !== undefined && (
        <div class="lost" role="status">
          <strong>The brokers are slow to respond.</strong>
          Showing the data of {moment(shell.lateSinceMs, 'seconds')}.
        </div>
      )}
      <div class="frame">
        <Rail current={page?.under ?? name} />
        <main id="main" tabIndex={-1} class={shell.isStale || error ? 'stale' : ''}>
          {missing.length > 0 && (
            <p class="partial" role="status">
              {missing.join('. ')}.
            </p>
          )}
          {content()}
          <p class="sub below for-m">Times in {ZONE}</p>
        </main>
      </div>
      {dialog.use()}
      <Toast />
    </ShellContext.Provider>
  );
}
