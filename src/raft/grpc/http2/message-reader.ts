/** Assembles the messages of a gRPC stream, each in its own buffer: `compressed:u8 length:u32 bytes`. */
import { type CallStatus, STATUS, tooLarge } from './grpc-status.ts';

export const MESSAGE_PREFIX_BYTES = 5;

/** A message that is not accepted. It ends the call with a status; HTTP/2 itself is intact. */
export class MessageError extends Error {
  override name = 'MessageError';
  readonly status: CallStatus;

  constructor(status: CallStatus) {
    super(status.details);
    this.status = status;
  }
}

export class MessageReader {
  readonly #received: (message: Buffer) => void;
  readonly #prefix = Buffer.allocUnsafe(MESSAGE_PREFIX_BYTES);
  /** The buffer being filled: a message's prefix or its body. */
  #target: Buffer = this.#prefix;
  #filled = 0;
  bytesMax: number;

  constructor(bytesMax: number, received: (message: Buffer) => void) {
    this.bytesMax = bytesMax;
    this.#received = received;
  }

  /** Where the next bytes go, if they belong to a message that has begun. */
  get space(): Buffer | undefined {
    return this.#target === this.#prefix ? undefined : this.#target.subarray(this.#filled);
  }

  /** Throws a {@link MessageError}; then nothing more may be read. */
  read(bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length;) {
      const next = bytes.subarray(at, at + this.#target.length - this.#filled);
      this.#target.set(next, this.#filled);
      at += next.length;
      this.filled(next.length);
    }
  }

  /** Reports that `length` bytes were written into the target. */
  filled(length: number): void {
    this.#filled += length;
    if (this.#filled < this.#target.length) return;
    const complete = this.#target;
    this.#filled = 0;
    if (complete === this.#prefix) {
      this.#target = this.#allocate();
      if (this.#target.length === 0) this.filled(0);
    } else {
      this.#target = this.#prefix;
      this.#received(complete);
    }
  }

  #allocate(): Buffer {
    if (this.#prefix[0] !== 0) {
      throw new MessageError({ code: STATUS.unimplemented, details: 'The peer sent a compressed message' });
    }
    const length = this.#prefix.readUInt32BE(1);
    if (length > this.bytesMax) throw new MessageError(tooLarge(length, this.bytesMax));
    return Buffer.allocUnsafe(length);
  }
}
