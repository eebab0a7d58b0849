/** A `catch` handler that adds to an error what the command had done by then. Empty sentences are left out. */
export function failWith(...sentences: readonly string[]): (error: unknown) => never {
  return (error) => {
    const { message, cause = error } = error as Error;
    throw new Error([message, ...sentences].filter((sentence) => sentence !== '').join('. '), { cause });
  };
}
