/**
 * Lets an accepted connection read into a caller's buffer. By default Node allocates a buffer per 64 KiB read, which
 * must then be copied and collected.
 *
 * `onread` is available only when constructing a socket, so the handle is moved to a new one, as Node does when passing
 * a socket to another process.
 */
import { type OnReadOpts, Socket, type SocketConstructorOpts } from 'node:net';
import { whyUntuned } from './tuning-switch.ts';

/**
 * Returns the socket that replaces `accepted`, which must be paused with nothing buffered. On a runtime without such
 * handles, or without tuning, returns `accepted` itself, which emits `data` events.
 */
export function readInto(accepted: Socket, onread: OnReadOpts): Socket {
  const holder = accepted as { _handle?: { useUserBuffer?: unknown; reading?: boolean; readStop(): void } | null };
  const handle = holder._handle;
  if (whyUntuned() !== undefined || typeof handle?.useUserBuffer !== 'function') return accepted.resume();
  if (handle.reading) handle.readStop();
  handle.reading = false;
  holder._handle = null;
  accepted.destroy();
  return new Socket({ handle, onread } as unknown as SocketConstructorOpts);
}
