import { render } from 'preact';
import type { Frame } from '../views/frame.ts';
import { App } from './shell/app.tsx';
import { listenToKeys } from './shell/keys.tsx';
import { Login } from './shell/login.tsx';
import { followLinks } from './shell/navigation.ts';
import { restoreTheme } from './shell/theme.ts';

/** Null if the user has to log in first. */
const first = JSON.parse(document.getElementById('frame')!.textContent) as Frame | null;

restoreTheme();
followLinks();
listenToKeys();
render(first === null ? <Login /> : <App first={first} />, document.getElementById('console')!);
