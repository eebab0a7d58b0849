const SIZE_BYTES = 4;
/** This holds the list of brokers in a Metadata response. */
const HEAD_BYTES = 64 * 1024;

/** Counts the complete frames in a stream of Kafka messages, and keeps only the beginning of the current one. */
export class FrameCounter {
  count = 0;
  #sizeBytesRead = 0;
  #remaining = 0;
  #head: Uint8Array[] = [];
  #headBytes = 0;
  readonly #onFrame: (head: readonly Uint8Array[]) => void;

  constructor(onFrame: (head: readonly Uint8Array[]) => void = () => {}) {
    this.#onFrame = onFrame;
  }

  push(chunk: Uint8Array): void {
    for (let at = 0; at < chunk.length;) {
      if (this.#sizeBytesRead < SIZE_BYTES) {
        this.#remaining = this.#remaining * 256 + chunk[at++]!;
        this.#sizeBytesRead++;
      } else {
        const taken = Math.min(this.#remaining, chunk.length - at);
        if (this.#headBytes < HEAD_BYTES) {
          this.#head.push(chunk.subarray(at, at + taken));
          this.#headBytes += taken;
        }
        this.#remaining -= taken;
        at += taken;
      }
      if (this.#sizeBytesRead === SIZE_BYTES && this.#remaining === 0) {
        this.#sizeBytesRead = 0;
        this.count++;
        this.#headBytes = 0;
        this.#onFrame(this.#head.splice(0));
      }
    }
  }
}
