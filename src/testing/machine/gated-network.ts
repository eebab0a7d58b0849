import type { Network, Socket } from '../../std/network.ts';
import type { EventGate } from './event-gate.ts';

/** A paused broker's connections are still established, as the kernel would do it. */
export function gatedNetwork(network: Network, gate: EventGate): Network {
  return {
    listen: (address, accept) =>
      gate.complete(() =>
        network.listen(address, (socket) => {
          const gated = gatedSocket(socket, gate);
          gate.pass(() => accept(gated));
        }),
      ),
  };
}

function gatedSocket(socket: Socket, gate: EventGate): Socket {
  const { remoteAddress, secure } = socket;
  const gated: Socket = {
    remoteAddress,
    get certificate() {
      return socket.certificate;
    },
    secure: secure && ((done) => secure((failure) => gate.pass(() => done(failure)))),
    handlers: socket.handlers,
    write: (pieces, written) => socket.write(pieces, () => gate.pass(written)),
    pause: () => socket.pause(),
    resume: () => socket.resume(),
    end: () => socket.end(),
    destroy: () => socket.destroy(),
  };
  socket.handlers = {
    data: (chunk) => gate.passRequest(() => gated.handlers.data(chunk)),
    closed: () => gate.pass(() => gated.handlers.closed()),
  };
  return gated;
}
