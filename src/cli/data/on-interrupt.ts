const SIGNALS = ['SIGINT', 'SIGTERM'] as const;

/**
 * Calls `handle` at the first Ctrl-C or SIGTERM; a second one kills the process. When the process exits, it still dies
 * of the signal, which is what makes a shell script stop. Returns a function that removes the handler.
 */
export function onInterrupt(handle: () => void): () => void {
  const remove = (): void => {
    for (const signal of SIGNALS) process.off(signal, listener);
  };
  const listener = (signal: NodeJS.Signals): void => {
    remove();
    process.once('exit', () => process.kill(process.pid, signal));
    handle();
  };
  for (const signal of SIGNALS) process.on(signal, listener);
  return remove;
}
