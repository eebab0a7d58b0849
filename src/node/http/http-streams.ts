/** Streaming responses. Their number is limited, so that health checks and Prometheus can always connect. */
import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import type { HttpReply } from '../../std/http.ts';

const STREAMS_MAX = 16;
/** A client that reads nothing for this long is disconnected. */
const STALL_MS_MAX = 60_000;

export class HttpStreams {
  #free: number;

  constructor(connectionsMax: number) {
    this.#free = Math.min(STREAMS_MAX, Math.floor(connectionsMax / 2));
  }

  get hasRoom(): boolean {
    return this.#free > 0;
  }

  async send(
    response: ServerResponse,
    { status, contentType, body, stream }: Required<Omit<HttpReply, 'challenge'>>,
  ): Promise<void> {
    const { socket } = response.req;
    if (socket.destroyed) return;
    const closing = new AbortController();
    const { signal } = closing;
    socket.once('close', () => closing.abort()).setTimeout(STALL_MS_MAX);
    this.#free--;
    try {
      response.writeHead(status, { 'content-type': contentType, 'cache-control': 'no-store', connection: 'close' });
      response.write(body);
      for await (const text of stream(signal)) if (!response.write(text)) await once(response, 'drain', { signal });
    } catch {
      // The client has disconnected.
    } finally {
      this.#free++;
      socket.destroy();
    }
  }
}
