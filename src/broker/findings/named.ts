/** `orders-0, orders-3 and 5 more`. Internal topics come last, because users recognize their own. */
export function named(names: readonly string[], most = 5): string {
  const isInternal = (name: string): number => Number(name.startsWith('__'));
  const shown = names
    .toSorted((some, other) => isInternal(some) - isInternal(other))
    .slice(0, most)
    .join(', ');
  return names.length <= most ? shown : `${shown} and ${names.length - most} more`;
}
