export interface Numbered {
  /** Counted from 1. For a CSV row of several lines, it is the last of them. */
  readonly line: number;
}

export interface Line extends Numbered {
  readonly bytes: Buffer;
}

/** Converts each item, and drops those without a result. An error names its line, and follows the results before it. */
export async function* mapLines<From extends Numbered, To>(
  batches: AsyncIterable<readonly From[]>,
  convert: (item: From) => To | undefined,
): AsyncGenerator<To[]> {
  for await (const batch of batches) {
    const results: To[] = [];
    for (const item of batch) {
      try {
        const result = convert(item);
        if (result !== undefined) results.push(result);
      } catch (error) {
        yield results;
        throw new Error(`Line ${item.line}: ${(error as Error).message}`);
      }
    }
    yield results;
  }
}
