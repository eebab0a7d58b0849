import { useEffect } from 'preact/hooks';
import { Store } from '../shell/store.ts';
import { Words } from './marks.tsx';

const SHOWN_MS = 10_000;

type Undo = () => Promise<unknown>;

const current = new Store<{ text: string; undo: Undo | undefined } | undefined>(undefined);

export function toast(text: string, undo?: Undo): void {
  current.set({ text, undo });
}

export function toastFailure({ message }: Error): void {
  toast(message);
}

export function Toast() {
  const shown = current.use();
  useEffect(() => {
    const timer = setTimeout(() => current.set(undefined), SHOWN_MS);
    return () => clearTimeout(timer);
  }, [shown]);
  function undo(): void {
    current.set(undefined);
    shown?.undo?.().then(() => toast('Undone'), toastFailure);
  }
  return (
    <div class="toast" role="status">
      {shown && <Words text={shown.text} />}
      {shown?.undo && (
        <button type="button" aria-keyshortcuts="u" onClick={undo}>
          Undo
        </button>
      )}
    </div>
  );
}
