import { Store } from './store.ts';

const THEMES = [
  { name: 'system', scheme: '' },
  { name: 'day', scheme: 'light' },
  { name: 'night', scheme: 'dark' },
];

/** Also fires when the system theme changes, so that canvases are redrawn. */
export const theme = new Store({ name: 'system' });

function apply(index: number): void {
  const { name, scheme } = THEMES[index] ?? THEMES[0]!;
  document.documentElement.dataset.theme = scheme;
  theme.set({ name });
}

export function restoreTheme(): void {
  apply(THEMES.findIndex(({ name }) => name === localStorage.getItem('theme')));
  matchMedia('(prefers-color-scheme: dark)').addEventListener('change', () => theme.set({ ...theme.value }));
}

export function nextTheme(): void {
  apply(THEMES.findIndex(({ name }) => name === theme.value.name) + 1);
  localStorage.setItem('theme', theme.value.name);
}

/** Resolves CSS colour variables in the current theme, for drawing on a canvas. */
export function colors<Token extends string>(...tokens: Token[]): Record<Token, string> {
  const probe = document.head.appendChild(document.createElement('meta'));
  const entries = tokens.map((token) => {
    probe.style.color = `var(--${token})`;
    return [token, getComputedStyle(probe).color];
  });
  probe.remove();
  return Object.fromEntries(entries);
}
