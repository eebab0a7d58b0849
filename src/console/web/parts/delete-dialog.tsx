import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { navigate } from '../shell/navigation.ts';
import { Dialog } from './dialog.tsx';
import { Field } from './form.tsx';
import { toast } from './toast.tsx';

interface Props {
  name: string;
  confirm: string;
  verb?: string;
  /** If undefined, the main button stays disabled. */
  run: (() => Promise<string>) | undefined;
  /** The page to open afterwards. */
  after?: string;
  /** Describes what will be lost. */
  children: ComponentChildren;
}

/** Confirms an irreversible deletion by having the user type the name. */
export function DeleteDialog({ name, verb = 'Delete', confirm, run, after, children }: Props) {
  const [typed, setTyped] = useState('');
  async function submit(): Promise<void> {
    toast(await run!());
    if (after !== undefined) navigate(after);
  }
  return (
    <Dialog
      isRisky
      title={
        <>
          {verb} <code>{name}</code>?
        </>
      }
      cancel="Keep it"
      confirm={confirm}
      submit={run && typed === name ? submit : undefined}
    >
      <p>This cannot be undone.</p>
      {children}
      <Field label={`To ${verb.toLowerCase()} it, type or paste its name`} value={typed} set={setTyped} />
    </Dialog>
  );
}
