import { connect, Socket } from 'node:net';
import type { ISocketFactory } from 'kafkajs';

/** Long enough for the others to have elected new leaders. */
const AVOID_MS = 2_000;

/**
 * For a kafkajs producer: a broker that leaves a request unanswered for `silenceMs` looks as if it had been killed. Only
 * that makes kafkajs ask another one who leads.
 */
export function impatientSockets(silenceMs: number): ISocketFactory {
  const avoidedUntilMs = new Map<string, number>();
  return ({ host, port, onConnect }) => {
    const broker = `${host}:${port}`;
    const silence = new Error(`${broker} does not answer`);
    if (performance.now() < (avoidedUntilMs.get(broker) ?? 0)) return new Socket().destroy(silence);
    const socket = connect({ host, port }, onConnect);
    let writtenAtAnswer = 0;
    let answeredMs = performance.now();
    socket.on('data', () => {
      writtenAtAnswer = socket.bytesWritten;
      answeredMs = performance.now();
    });
    const watch = setInterval(() => {
      if (socket.bytesWritten === writtenAtAnswer) answeredMs = performance.now();
      if (performance.now() - answeredMs < silenceMs) return;
      avoidedUntilMs.set(broker, performance.now() + AVOID_MS);
      socket.destroy(silence);
    }, silenceMs / 10).unref();
    return socket.on('close', () => clearInterval(watch));
  };
}
