/** Encodes table metadata as JSON. List items are cached, because most are snapshots that never change. */
import { stringifyJson } from './exact-json.ts';
import type { TableMetadata } from './table-metadata.ts';

const COLON = Buffer.from(':');
const COMMA = Buffer.from(',');
const OPEN_LIST = Buffer.from('[');
const CLOSE_LIST = Buffer.from(']');

export class MetadataEncoder {
  readonly #known = new WeakMap<object, Buffer>();

  encode(metadata: TableMetadata): Uint8Array {
    const pieces: Buffer[] = [];
    for (const [key, value] of Object.entries(metadata)) {
      pieces.push(pieces.length === 0 ? Buffer.from('{') : COMMA, Buffer.from(JSON.stringify(key)), COLON);
      if (Array.isArray(value)) this.#addList(value, pieces);
      else pieces.push(Buffer.from(stringifyJson(value)));
    }
    return Buffer.concat([...pieces, Buffer.from('}')]);
  }

  #addList(items: readonly object[], pieces: Buffer[]): void {
    pieces.push(OPEN_LIST);
    for (const [i, item] of items.entries()) {
      let bytes = this.#known.get(item);
      if (bytes === undefined) {
        bytes = Buffer.from(stringifyJson(item));
        this.#known.set(item, bytes);
      }
      if (i > 0) pieces.push(COMMA);
      pieces.push(bytes);
    }
    pieces.push(CLOSE_LIST);
  }
}
