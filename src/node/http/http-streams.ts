/** Responses that do not end. They are few, so that probes and Prometheus always find a connection. */
import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import type { HttpReply } from '../../std/http.ts';

const STREAMS_MAX = 16;
/** A client that takes nothing for so long gives up its place. */
const STALL_MS_MAX = 60_000;

export class HttpStreams {
  #free: number;

  constructor(connectionsMax: number) {
    this.#free = Math.min(STREAMS_MAX, Math.floor(connectionsMax / 2));
  }

  get hasRoom(): boolean {
    return this.#free > 0;
  }

  async send(response: ServerResponse, { status, contentType, body, stream }: Required<HttpReply>): Promise<void> {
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
      // The client is gone, and there is nobody else to tell.
    } finally {
      this.#free++;
      socket.destroy();
    }
  }
}
