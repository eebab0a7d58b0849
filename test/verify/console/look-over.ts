import type { Page } from 'playwright-core';
import { expect } from 'vitest';
import { screenshot } from './stage.ts';

const SIZES = [
  { width: 390, height: 844 },
  { width: 1024, height: 768 },
  { width: 1440, height: 900 },
];

/** Checks a page's layout and accessibility at three widths in both themes, and saves a screenshot of each. */
export async function lookOver(page: Page, name: string): Promise<void> {
  for (const [colorScheme, time] of [
    ['dark', 'night'],
    ['light', 'day'],
  ] as const) {
    await page.emulateMedia({ colorScheme });
    for (const size of SIZES) {
      await page.setViewportSize(size);
      const found = await page.evaluate(flaws);
      await screenshot(page, `${name}-${size.width}-${time}`);
      expect.soft(found, `${name} at ${size.width} px by ${time}`).toEqual([]);
    }
  }
}

/** Runs in the browser. */
async function flaws(): Promise<string[]> {
  for (let frame = 0; frame < 2; frame++) await new Promise(requestAnimationFrame);
  const found = new Set<string>();
  const all = (selector: string) =>
    [...document.querySelectorAll<HTMLElement>(selector)].filter((each) => each.checkVisibility());
  const luminance = (color: string): number => {
    const [r, g, b] = color
      .match(/[\d.]+/g)!
      .map((part) => ((Number(part) / (color.startsWith('rgb') ? 255 : 1) + 0.055) / 1.055) ** 2.4);
    return 0.2126 * r! + 0.7152 * g! + 0.0722 * b! + 0.05;
  };
  const ground = (element: Element): string => {
    const color = getComputedStyle(element).backgroundColor;
    return color === 'rgba(0, 0, 0, 0)' ? ground(element.parentElement!) : color;
  };

  if (document.documentElement.scrollWidth > innerWidth) found.add('It scrolls sideways');
  if (/\b(undefined|NaN|Infinity)\b|\[object/.test(document.body.innerText))
    found.add('It shows undefined, NaN, Infinity or [object]');
  if (all('tr').length > 400) found.add('It has rows that are far out of view');
  for (const cell of all('th, td.r, td.nw'))
    if (cell.scrollWidth > cell.clientWidth + 1) found.add(`"${cell.innerText}" does not fit`);
  for (const control of all('a, button, input, select, textarea')) {
    const name = control.ariaLabel || (control.closest('label') ?? control).innerText;
    if (!name || control.tabIndex < 0) found.add(`${control.outerHTML} has no name, or cannot be reached with Tab`);
  }
  for (const element of all('body *')) {
    if (![...element.childNodes].some((node) => node instanceof Text && node.data.trim() !== '')) continue;
    const ratio = luminance(getComputedStyle(element).color) / luminance(ground(element));
    if (Math.max(ratio, 1 / ratio) < 5.7) found.add(`"${element.innerText}" is too faint`);
  }
  return [...found];
}
