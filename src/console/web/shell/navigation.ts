/** Client-side navigation. */
import { Store } from './store.ts';

const here = () => ({ href: location.pathname + location.search, anchor: location.hash.slice(1) });

export const place = new Store(here());
export const isHidden = new Store(document.hidden);

export function navigate(href: string, how: 'pushState' | 'replaceState' = 'pushState'): void {
  history[how](null, '', href);
  if (location.hash === '') scrollTo(0, 0);
  place.set(here());
}

export function followLinks(): void {
  addEventListener('popstate', () => place.set(here()));
  document.addEventListener('visibilitychange', () => isHidden.set(document.hidden));
  document.addEventListener('click', (event) => {
    const anchor = (event.target as Element).closest('a');
    if (anchor === null || anchor.download !== '' || event.metaKey || event.ctrlKey || event.shiftKey) return;
    event.preventDefault();
    navigate(anchor.href);
  });
}
