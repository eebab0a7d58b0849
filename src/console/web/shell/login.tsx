import { useEffect, useState } from 'preact/hooks';
import type { LoginMethod } from '../../server/sessions.ts';
import { post } from '../api.ts';
import { Form, Refusal } from '../parts/form.tsx';
import { toastFailure } from '../parts/toast.tsx';
import { Brand } from './brand.tsx';
import { navigate, place } from './navigation.ts';

/** Removes the token from the address, which users share. As a fragment, it has reached no server's log. */
export function takeLinkToken(): string | undefined {
  const token = /^#token=(.*)/.exec(location.hash)?.[1];
  if (token !== undefined) navigate(location.pathname + location.search, 'replaceState');
  return token;
}

export function Login({ method, token }: { method: LoginMethod; token: string | undefined }) {
  const [error, setError] = useState<string>();
  // A link that is pasted into this page's address bar changes only the fragment.
  useEffect(() => {
    const given = takeLinkToken() ?? (error === undefined ? token : undefined);
    if (given !== undefined) logIn({ token: given }).catch(({ message }: Error) => setError(message));
  }, [place.use().anchor]);
  return (
    <main class="login">
      <Brand />
      <h1 class="t">Log in</h1>
      <p class="note">
        {method === 'token'
          ? 'Open the link that the console printed at its start, or enter the token at the end of that link.'
          : 'Use your cluster credentials. Your permissions apply here.'}
      </p>
      <Refusal text={error} />
      <Form
        submit={logIn}
        buttons={
          <button type="submit" class="b go">
            Log in
          </button>
        }
      >
        <div class="fields">
          {method === 'password' && (
            <label class="f">
              User
              <input name="user" required autofocus autocomplete="username" autocapitalize="none" />
            </label>
          )}
          <label class="f">
            {method === 'token' ? 'Token' : 'Password'}
            <input name={method} type="password" required autocomplete="current-password" />
          </label>
        </div>
      </Form>
    </main>
  );
}

function logIn(fields: object): Promise<void> {
  return post('login', fields).then(() => location.reload());
}

export function logOut(): void {
  post('logout', {}).then(() => location.reload(), toastFailure);
}
