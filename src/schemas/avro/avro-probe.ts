import type { AvroType } from './avro-type.ts';

/** Beyond this, the decoder decides. It also bounds the depth. */
const STEPS_MAX = 2_000;

/** Rules out bytes without decoding them. A decoder that throws costs as much as five rows. */
export class AvroProbe {
  #bytes: Uint8Array = new Uint8Array(0);
  #at = 0;
  #steps = 0;

  /** False only if the bytes are not exactly one value of the type. */
  mayBe(type: AvroType, bytes: Uint8Array): boolean {
    // Confluent's serializers write a top-level `bytes` without its length.
    if (type.kind === 'bytes') return true;
    this.#bytes = bytes;
    this.#at = 0;
    this.#steps = 0;
    return (this.#skip(type) && this.#at === bytes.length) || this.#steps > STEPS_MAX;
  }

  #skip(type: AvroType | undefined): boolean {
    if (type === undefined || ++this.#steps > STEPS_MAX) return false;
    switch (type.kind) {
      case 'record':
        return type.fields.every((field) => this.#skip(field.type));
      case 'union':
        return type.branches.length === 0 ? this.#long() === 0 : this.#skip(type.branches[this.#long()]);
      case 'array':
      case 'map':
        return this.#skipBlocks(type.items, type.kind === 'map');
      case 'string':
      case 'bytes':
        return this.#advance(this.#long());
      case 'int':
      case 'long':
      case 'enum':
        return !Number.isNaN(this.#long());
      case 'fixed':
        return this.#advance(type.size);
      case 'double':
        return this.#advance(8);
      case 'float':
        return this.#advance(4);
      case 'boolean':
        return this.#advance(1);
      case 'null':
        return true;
    }
  }

  #skipBlocks(items: AvroType, hasKeys: boolean): boolean {
    for (let count = this.#long(); count !== 0; count = this.#long()) {
      if (Number.isNaN(count)) return false;
      // A negative count is followed by the size of the block.
      if (count < 0) this.#long();
      for (let left = Math.abs(count); left > 0; left--)
        if ((hasKeys && !this.#advance(this.#long())) || !this.#skip(items)) return false;
    }
    return true;
  }

  #advance(length: number): boolean {
    this.#at += length;
    return length >= 0 && this.#at <= this.#bytes.length;
  }

  /** NaN if it is cut off. */
  #long(): number {
    const bytes = this.#bytes;
    const start = this.#at;
    for (let zigzag = 0, factor = 1; this.#at < bytes.length; factor *= 128) {
      const byte = bytes[this.#at++]!;
      zigzag += (byte & 0x7f) * factor;
      if (byte < 0x80) return (bytes[start]! & 1) === 0 ? zigzag / 2 : -(zigzag + 1) / 2;
    }
    return Number.NaN;
  }
}
