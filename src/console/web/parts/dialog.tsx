import type { ComponentChildren, VNode } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { Store } from '../shell/store.ts';
import { useShell } from '../shell/use-frame.ts';
import { Form, type Submit } from './form.tsx';

/** The open dialog, if any. */
export const dialog = new Store<VNode | undefined>(undefined);

const close = (): void => dialog.set(undefined);

export function Modal(props: {
  class: string;
  children: ComponentChildren;
  'aria-label'?: string;
  'aria-labelledby'?: string;
}) {
  const ref = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const element = ref.current!;
    element.showModal();
    // Focus the first field, or else the cancel button.
    element.querySelector<HTMLElement>('input, select, textarea, .end button')?.focus();
    return () => element.close();
  }, []);
  return <dialog {...props} ref={ref} onCancel={close} />;
}

interface Props {
  title: ComponentChildren;
  children: ComponentChildren;
  cancel?: string;
  /** The label of the main button, which names its effect. */
  confirm?: string;
  /** The dialog closes when this resolves. If undefined, the main button is disabled. */
  submit?: Submit | undefined;
  isRisky?: boolean;
}

export function Dialog({ title, children, cancel = 'Cancel', confirm, submit, isRisky }: Props) {
  const buttons = (
    <div class="end">
      <button type="button" class="b" onClick={close}>
        {cancel}
      </button>
      {confirm && (
        <button type="submit" class={isRisky ? 'b risk full' : 'b go'} disabled={!submit}>
          {confirm}
        </button>
      )}
    </div>
  );
  return (
    <Modal class={isRisky ? 'risk' : ''} aria-labelledby="dialog-title">
      <h2 id="dialog-title">{title}</h2>
      <Form submit={async (fields) => submit?.(fields).then(close)} buttons={buttons}>
        {children}
      </Form>
    </Modal>
  );
}

/** Opens a dialog that changes the cluster. A read-only console has no such buttons. */
export function ChangeButton({
  opens,
  ...rest
}: {
  opens: VNode;
  class: string;
  children: ComponentChildren;
  'aria-label'?: string;
}) {
  return useShell().isReadOnly ? null : <button type="button" {...rest} onClick={() => dialog.set(opens)} />;
}

export function Effects({ of }: { of: Readonly<Record<string, ComponentChildren>> }) {
  return (
    <ul class="eff">
      {Object.entries(of).map(([what, value]) => (
        <li key={what}>
          {what} <b>{value}</b>
        </li>
      ))}
    </ul>
  );
}
