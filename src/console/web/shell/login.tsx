import { post } from '../api.ts';
import { Form } from '../parts/form.tsx';
import { toastFailure } from '../parts/toast.tsx';
import { Brand } from './brand.tsx';

export function Login() {
  return (
    <main class="login">
      <Brand />
      <h1 class="t">Log in</h1>
      <p class="note">Use your cluster credentials. Your permissions apply here.</p>
      <Form
        submit={(fields) => post('login', fields).then(() => location.reload())}
        buttons={
          <button type="submit" class="b go">
            Log in
          </button>
        }
      >
        <div class="fields">
          <label class="f">
            User
            <input name="user" required autofocus autocomplete="username" autocapitalize="none" />
          </label>
          <label class="f">
            Password
            <input name="password" type="password" required autocomplete="current-password" />
          </label>
        </div>
      </Form>
    </main>
  );
}

export function logOut(): void {
  post('logout', {}).then(() => location.reload(), toastFailure);
}
