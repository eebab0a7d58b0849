/** The sockets of a kafkajs producer, which show whether a fault has interrupted one of its writes. */
import type { ISocketFactory } from 'kafkajs';
import { createSocketFactory } from '../../../src/kafkajs/sockets/socket-factory.ts';
import type { ChaosCluster } from '../cluster/chaos-cluster.ts';

/** Produce, AddPartitionsToTxn and EndTxn. */
export const WRITE_API_KEYS: readonly number[] = [0, 24, 26];
const API_KEY_AT = 4;

export class WatchedSockets {
  /** Connections that closed while a write awaited its response. */
  interrupted = 0;
  readonly factory: ISocketFactory;

  constructor(cluster: ChaosCluster) {
    const create = createSocketFactory();
    this.factory = (target) => {
      const socket = create({ ...target, ...cluster.route(target) });
      const write = socket.write.bind(socket);
      let isWaiting = false;
      socket.write = (request: Buffer): boolean => {
        isWaiting ||= WRITE_API_KEYS.includes(request.readInt16BE(API_KEY_AT));
        return write(request);
      };
      socket.on('data', () => {
        isWaiting = false;
      });
      socket.on('close', () => {
        if (isWaiting) this.interrupted++;
      });
      return socket;
    };
  }
}
