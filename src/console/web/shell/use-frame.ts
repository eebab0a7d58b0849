import { createContext } from 'preact';
import { useContext, useEffect, useState } from 'preact/hooks';
import type { Frame, Shell } from '../../views/frame.ts';
import { stream } from '../api.ts';
import { isHidden } from './navigation.ts';

export const RETRY_MS = 3000;
/** The server sends a frame every few seconds, even when no broker responds. */
const SILENCE_MS = 45_000;

export const ShellContext = createContext<Shell | undefined>(undefined);
export const useShell = (): Shell => useContext(ShellContext)!;

/** Streams the data of the page at `href` while it is visible. `lostMs` is when contact with the server was lost. */
export function useFrame(href: string, first: Frame): { frame: Frame; lostMs: number | undefined; retry(): void } {
  const [frame, setFrame] = useState(first);
  const [lostMs, setLostMs] = useState<number>();
  const [attempt, setAttempt] = useState(0);
  const isPaused = isHidden.use();
  const retry = (): void => setAttempt(attempt + 1);
  useEffect(() => {
    if (isPaused) return undefined;
    const abort = new AbortController();
    let timer = setTimeout(lost, SILENCE_MS);
    function lost(): void {
      if (abort.signal.aborted) return;
      setLostMs((since) => since ?? Date.now());
      clearTimeout(timer);
      timer = setTimeout(retry, RETRY_MS);
    }
    async function follow(): Promise<void> {
      for await (const next of stream('frames', { href }, abort.signal)) {
        clearTimeout(timer);
        timer = setTimeout(lost, SILENCE_MS);
        setFrame((last) => (next.data === undefined && last.href === href ? { ...next, data: last.data } : next));
        setLostMs(undefined);
      }
    }
    follow().then(lost, lost);
    return () => {
      abort.abort();
      clearTimeout(timer);
    };
  }, [href, isPaused, attempt]);
  return { frame, lostMs, retry };
}
