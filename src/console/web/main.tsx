import { render } from 'preact';
import type { LoginMethod } from '../server/sessions.ts';
import type { Frame } from '../views/frame.ts';
import { App } from './shell/app.tsx';
import { listenToKeys } from './shell/keys.tsx';
import { Login, takeLinkToken } from './shell/login.tsx';
import { followLinks } from './shell/navigation.ts';
import { restoreTheme } from './shell/theme.ts';

/** The method of login, if the user has to log in first. */
const first = JSON.parse(document.getElementById('frame')!.textContent) as Frame | LoginMethod;

const token = takeLinkToken();
restoreTheme();
followLinks();
listenToKeys();
const page = typeof first === 'string' ? <Login method={first} token={token} /> : <App first={first} />;
render(page, document.getElementById('console')!);
