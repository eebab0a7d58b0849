type Settings = Readonly<Record<string, string>>;

/** Setting the first of a pair clears the second from earlier layers. For example, a token belongs to one key. */
const REPLACES = [
  ['s3.access-key-id', 's3.session-token'],
  ['client.region', 's3.region'],
  ['s3.sse.type', 's3.sse.key'],
] as const;

/** Later layers win. */
export function mergeSettings(...layers: readonly (Settings | undefined)[]): Settings {
  const merged: Record<string, string> = {};
  for (const layer of layers) {
    for (const [name, replaced] of REPLACES) if (layer?.[name] !== undefined) delete merged[replaced];
    Object.assign(merged, layer);
  }
  return merged;
}
