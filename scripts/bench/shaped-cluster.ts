/** Three brokers, each in a network namespace behind this process's, which must be a private one. */
import { execSync } from 'node:child_process';
import { BUILT } from '../../test/support/broker-process.ts';
import { ProcessCluster } from '../../test/support/process-cluster.ts';

const sh = (...commands: string[]): string => execSync(commands.join(' && '), { encoding: 'utf8' });
const hostOf = (id: number): string => `10.77.${id}.2`;

export class ShapedCluster extends ProcessCluster {
  constructor() {
    super({
      port: 9092,
      program: { command: BUILT },
      properties: () => ({ 'network.trusted': true, 'raft.network.trusted': true }),
    });
  }

  override address(id: number, listener: 'kafka' | 'raft' | 'http'): string {
    return `${hostOf(id)}:${this.portOf(id, listener)}`;
  }

  override async start(): Promise<void> {
    sh('mount -t tmpfs none /run', 'sysctl -qw net.ipv4.ip_forward=1');
    for (const id of this.ids) {
      sh(
        `ip netns add b${id}`,
        `ip link add v${id} mtu 9000 type veth peer eth0 mtu 9000 netns b${id}`,
        `ip addr add 10.77.${id}.1/24 dev v${id}`,
        `ip link set v${id} up`,
        `ip -n b${id} addr add ${hostOf(id)}/24 dev eth0`,
        `ip -n b${id} link set lo up`,
        `ip -n b${id} link set eth0 up`,
        `ip -n b${id} route add default via 10.77.${id}.1`,
      );
      this.spawn(id, {}, { command: ['nsenter', `--net=/run/netns/b${id}`, ...BUILT] });
    }
    await this.untilReady();
  }

  /** Limits each direction of a broker's interface, which its clients and its peers share. */
  limit(id: number, megabits: number): void {
    const queue = `root tbf rate ${megabits}mbit burst 128k latency 30ms`;
    sh(`tc qdisc replace dev v${id} ${queue}`, `tc -n b${id} qdisc replace dev eth0 ${queue}`);
  }

  /** Everything that has left the brokers' interfaces, with headers and TCP's retransmissions. */
  get wireBytes(): number {
    return this.ids.reduce((sum, id) => sum + JSON.parse(sh(`ip -j -s link show v${id}`))[0].stats64.rx.bytes, 0);
  }
}
