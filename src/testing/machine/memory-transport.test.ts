import { describeTransport, recordEvents } from '../../../test/contracts/transport-contract.ts';
import { until } from '../../../test/support/until.ts';
import type { PeerNetwork, PeerTransportOptions } from '../../raft/peer-network.ts';
import { brokerId } from '../../std/brands.ts';
import { EventGate } from './event-gate.ts';
import { MemoryPeers } from './memory-peers.ts';

describeTransport('in memory', async () => {
  const peers = new MemoryPeers();
  const starts = new Map<number, { session: number; gate: EventGate; network: PeerNetwork }>();
  const addressOf = (id: number) => ({ brokerId: brokerId(id), host: 'memory', port: id });
  const kill = async (id: number) => {
    starts.get(id)!.gate.close();
    starts.get(id)!.network.close();
  };
  return {
    async start(id) {
      const gate = new EventGate();
      const network = peers.open(id, gate);
      const session = (starts.get(id)?.session ?? 0) + 1;
      starts.set(id, { session, gate, network });
      const local = { brokerId: brokerId(id), storeId: `0${id}`, session, featureLevel: 1 };
      const options = { local, timers: gate, acceptPeer() {}, refuseRollback() {} };
      const transport = network.createTransport(options as unknown as PeerTransportOptions);
      const events = recordEvents(transport);
      transport.setPeers([1, 2, 3].filter((other) => other !== id).map(addressOf));
      await transport.start();
      return { ...local, id: local.brokerId, transport, events };
    },
    kill,
    addressOf,
    until,
    close: async () => void (await Promise.all([...starts.keys()].map(kill))),
  };
});
