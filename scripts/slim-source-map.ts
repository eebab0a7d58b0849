/** One number of a mapping. In Base64 VLQ, only its last digit is below 32. */
const NUMBER = '[g-z0-9+/]*[A-Za-f]';
/** The fifth number of a segment is the index of a name. */
const NAMED_SEGMENT = new RegExp(`((?:${NUMBER}){4})${NUMBER}`, 'g');

/** Keeps only the positions, because `flotilla resolve-trace` reads neither the source text nor the names. */
export function slimSourceMap(json: string): string {
  const { version, sources, mappings } = JSON.parse(json) as { version: number; sources: string[]; mappings: string };
  return JSON.stringify({ version, sources, names: [], mappings: mappings.replace(NAMED_SEGMENT, '$1') });
}
