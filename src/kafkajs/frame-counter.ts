const SIZE_BYTES = 4;

/** Counts the complete frames in a stream of Kafka messages, without keeping their bytes. */
export class FrameCounter {
  count = 0;
  #sizeBytesRead = 0;
  #remaining = 0;

  push(chunk: Uint8Array): void {
    for (let at = 0; at < chunk.length; ) {
      if (this.#sizeBytesRead < SIZE_BYTES) {
        this.#remaining = this.#remaining * 256 + chunk[at++]!;
        this.#sizeBytesRead++;
      } else {
        const taken = Math.min(this.#remaining, chunk.length - at);
        this.#remaining -= taken;
        at += taken;
      }
      if (this.#sizeBytesRead === SIZE_BYTES && this.#remaining === 0) {
        this.#sizeBytesRead = 0;
        this.count++;
      }
    }
  }
}
