/**
 * Lets a connection that was accepted read into memory of its receiver's choice. Left alone, Node reads 64 KiB at a time
 * into a new buffer each, which is copied once more and then has to be collected.
 *
 * Node offers `onread` only to those who make the socket themselves, so the connection's handle moves to a new one, as
 * it does when a socket is passed to another process.
 */
import { type OnReadOpts, Socket, type SocketConstructorOpts } from 'node:net';

/**
 * The socket to use in the place of `accepted`, which is not flowing and has no unread bytes in its buffer. On
 * a runtime without such handles that is `accepted` itself, whose bytes then come as `data` events.
 */
export function readInto(accepted: Socket, onread: OnReadOpts): Socket {
  const holder = accepted as { _handle?: { useUserBuffer?: unknown; reading?: boolean; readStop(): void } | null };
  const handle = holder._handle;
  if (typeof handle?.useUserBuffer !== 'function') return accepted.resume();
  if (handle.reading) handle.readStop();
  handle.reading = false;
  holder._handle = null;
  accepted.destroy();
  return new Socket({ handle, onread } as SocketConstructorOpts);
}
