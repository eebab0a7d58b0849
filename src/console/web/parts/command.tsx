import type { Word } from '../../../std/command-text.ts';
import { shellCommand } from '../../shell-command.ts';
import { useShell } from '../shell/use-frame.ts';
import { toast, toastFailure } from './toast.tsx';

export function Copy({ text, class: style }: { text: () => string | Promise<string>; class?: string }) {
  async function copy(): Promise<void> {
    if (!isSecureContext) throw new Error('Browsers copy only on localhost and over HTTPS. Select the text instead.');
    await navigator.clipboard.writeText(await text());
    toast('Copied');
  }
  return (
    <button type="button" class={style} onClick={() => copy().catch(toastFailure)}>
      Copy
    </button>
  );
}

export function Code({ text }: { text: string }) {
  return (
    <div class="cmd">
      <code>{text}</code>
      <Copy text={() => text} />
    </div>
  );
}

/** The command-line equivalent of a button. `words` are the arguments of `flotilla`. */
export function Command({ words }: { words: readonly Word[] }) {
  return <Code text={shellCommand(['flotilla', ...words, '--bootstrap-server', useShell().bootstrapServer])} />;
}
