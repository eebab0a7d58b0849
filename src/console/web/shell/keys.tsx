/** Global keyboard shortcuts. */
import { link } from '../../links.ts';
import { RAIL } from '../pages/pages.ts';
import { Dialog, dialog, Effects } from '../parts/dialog.tsx';
import { navigate } from './navigation.ts';
import { Palette } from './palette.tsx';

export const PALETTE_KEY = /Mac|iP/.test(navigator.userAgent) ? '⌘K' : 'Ctrl K';

export function listenToKeys(): void {
  const { classList } = document.body;
  document.addEventListener('pointerdown', () => classList.remove('going'));
  document.addEventListener('keydown', (event) => {
    const { key, metaKey, ctrlKey, altKey } = event;
    const target = event.target as HTMLElement;
    const isGoing = classList.contains('going');
    classList.remove('going');
    if ((metaKey || ctrlKey) && key === 'k') dialog.set(<Palette />);
    else if (dialog.value !== undefined || metaKey || ctrlKey || altKey) return;
    else if (target.id === 'filter' && key === 'ArrowDown') step(1);
    else if (target.matches('input, select, textarea')) return;
    else if (isGoing) goTo(key);
    else if (key === 'g') classList.add('going');
    else if (key === 'j' || key === 'k') step(key === 'j' ? 1 : -1);
    else if (key === 'Enter' && target.matches('tr')) target.click();
    else if (key === '?') dialog.set(<KeysDialog />);
    else if (key === '/') filter();
    else if (!pressShortcut(key, target)) return;
    event.preventDefault();
  });
}

function goTo(key: string): void {
  const entry = RAIL.find(({ letter }) => letter === key);
  if (entry !== undefined) navigate(link(entry.page));
}

function step(by: number): void {
  const rows = [...document.querySelectorAll<HTMLElement>('tr[data-row]')];
  const next = rows[Math.max(0, rows.findIndex((row) => row.contains(document.activeElement)) + by)];
  next?.focus({ preventScroll: true });
  next?.scrollIntoView({ block: 'nearest' });
}

function filter(): void {
  const field = document.getElementById('filter');
  if (field === null) dialog.set(<Palette />);
  else field.focus();
}

/** Pages assign shortcuts to their buttons with `aria-keyshortcuts`. */
function pressShortcut(key: string, target: HTMLElement): boolean {
  if (key === ' ' && target.matches('button')) return false;
  const button = document.querySelector<HTMLElement>(
    `[aria-keyshortcuts="${key === ' ' ? 'Space' : CSS.escape(key)}"]`,
  );
  button?.click();
  return button !== null;
}

export function KeysDialog() {
  return (
    <Dialog title="Keys" cancel="Close">
      <Effects
        of={{
          'Find anything': <kbd>{PALETTE_KEY}</kbd>,
          'Go to a page (letters appear)': (
            <>
              <kbd>g</kbd> then a letter
            </>
          ),
          'Next and previous row': (
            <>
              <kbd>j</kbd> <kbd>k</kbd>
            </>
          ),
          'Open the row': <kbd>Enter</kbd>,
          'Filter this page, and go to its rows': (
            <>
              <kbd>/</kbd> <kbd>↓</kbd>
            </>
          ),
          'Undo, while it is offered': <kbd>u</kbd>,
          'Live messages on and off': <kbd>Space</kbd>,
        }}
      />
    </Dialog>
  );
}
