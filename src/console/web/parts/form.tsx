import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { isTime, localIso, ZONE } from '../time.ts';

export type Submit = (fields: Readonly<Record<string, string>>) => Promise<unknown>;

interface Props {
  /** Receives the named fields. An error is shown above the buttons. */
  submit: Submit;
  buttons: ComponentChildren;
  children?: ComponentChildren;
}

export function Form({ submit, buttons, children }: Props) {
  const [{ isBusy, error }, setState] = useState<{ isBusy?: boolean; error?: string }>({});
  function send(event: Event): void {
    event.preventDefault();
    if (isBusy) return;
    setState({ isBusy: true });
    submit(Object.fromEntries(new FormData(event.target as HTMLFormElement)) as Record<string, string>).then(
      () => setState({}),
      ({ message }: Error) => setState({ error: message }),
    );
  }
  return (
    <form onSubmit={send} aria-busy={isBusy}>
      {children}
      <Refusal text={error} />
      {buttons}
    </form>
  );
}

export function Refusal({ text }: { text: string | undefined }) {
  return text === undefined ? null : (
    <p class="refusal" role="alert">
      {text}
    </p>
  );
}

interface FieldProps {
  label: string;
  value: string;
  set(value: string): void;
}

export function Field({
  label,
  value,
  set,
  placeholder,
  type = 'text',
}: FieldProps & { placeholder?: string; type?: 'text' | 'number' | 'datetime-local' }) {
  return (
    <label class="f">
      {label}
      <input
        type={type as 'text'}
        step={1}
        placeholder={placeholder}
        value={value}
        spellcheck={false}
        autocomplete="off"
        onInput={({ currentTarget }) => set(currentTarget.value)}
      />
    </label>
  );
}

/** Its value is a number of milliseconds as a URL has it, or empty. */
export function TimeField({ label, value, set }: FieldProps) {
  const textOf = (ms: string): string => (ms !== '' && isTime(Number(ms)) ? localIso(Number(ms)).slice(0, 19) : '');
  // While a year is typed, the time is before 1970, and must not clear the field.
  const [typed, setTyped] = useState({ value, text: textOf(value) });
  function type(text: string): void {
    const ms = text && `${new Date(text).getTime()}`;
    setTyped({ value: ms, text });
    set(ms);
  }
  return (
    <Field
      label={`${label} (${ZONE})`}
      type="datetime-local"
      value={typed.value === value ? typed.text : textOf(value)}
      set={type}
    />
  );
}

export function Choice({
  label,
  value,
  set,
  of,
}: FieldProps & { of: readonly (readonly [value: string, text: string])[] }) {
  return (
    <label class="f">
      {label}
      <select aria-label={label} value={value} onChange={({ currentTarget }) => set(currentTarget.value)}>
        {of.map(([key, text]) => (
          <option key={key} value={key}>
            {text}
          </option>
        ))}
      </select>
    </label>
  );
}

export function Check({ label, isOn, set }: { label: string; isOn: boolean; set(isOn: boolean): void }) {
  return (
    <label>
      <input type="checkbox" checked={isOn} onChange={({ currentTarget }) => set(currentTarget.checked)} />
      {label}
    </label>
  );
}
