import { useEffect } from 'preact/hooks';
import { whole } from '../../format.ts';
import { link } from '../../links.ts';
import { RAIL } from '../pages/pages.ts';
import { dialog } from '../parts/dialog.tsx';
import { ZONE } from '../time.ts';
import { Brand } from './brand.tsx';
import { KeysDialog, PALETTE_KEY } from './keys.tsx';
import { logOut } from './login.tsx';
import { Palette } from './palette.tsx';
import { nextTheme, theme } from './theme.ts';
import { useShell } from './use-frame.ts';

export function Rail({ current }: { current: string }) {
  const { name, counts, user, isReadOnly, isMirroring } = useShell();
  const entries = RAIL.filter(({ page }) => page !== 'mirror' || isMirroring || page === current);
  useEffect(() => {
    // On a phone the navigation scrolls horizontally, so keep the current entry in view.
    const row = document.querySelector('nav')!;
    const here = row.querySelector<HTMLElement>('[aria-current]');
    const observer = new ResizeObserver(
      () => here && row.scrollTo(here.offsetLeft - (row.clientWidth - here.offsetWidth) / 2, 0),
    );
    observer.observe(row);
    return () => observer.disconnect();
  }, [current]);
  return (
    <div class="rail">
      <Brand />
      <p class="where">
        {name}
        {isReadOnly && ', read-only'}
      </p>
      <button type="button" class="find" onClick={() => dialog.set(<Palette />)}>
        Find anything <kbd>{PALETTE_KEY}</kbd>
      </button>
      <nav aria-label="Pages">
        {[...new Set(entries.map(({ section }) => section))].map((section) => (
          <ul key={section}>
            {entries
              .filter((entry) => entry.section === section)
              .map(({ page, title, letter }) => (
                <li key={page}>
                  <a href={link(page)} aria-current={page === current ? 'page' : undefined}>
                    {title}
                    {counts[page] ? (
                      <span class={page === 'problems' ? 'n act' : 'n'}>{whole(counts[page])}</span>
                    ) : null}
                    <kbd>{letter}</kbd>
                  </a>
                </li>
              ))}
          </ul>
        ))}
      </nav>
      <footer>
        <button type="button" onClick={nextTheme}>
          Theme: {theme.use().name}
        </button>
        <button type="button" onClick={() => dialog.set(<KeysDialog />)}>
          Keys <kbd>?</kbd>
        </button>
        {user !== undefined && (
          <button type="button" onClick={logOut}>
            Log out {user}
          </button>
        )}
        <span>Times in {ZONE}</span>
      </footer>
    </div>
  );
}
