/** Hosts in network namespaces, with this process as their router. Nothing of it is visible to the rest of the machine. */
import { execSync, spawnSync } from 'node:child_process';

export const HOSTS = [1, 2, 3];
export const isInPrivateNetwork = process.pid === 1 && process.env.FLOTILLA_UNSHARED !== undefined;

/** All brokers see a client under one address, from which they derive its gateway. */
const CLIENT_ADDRESS = '10.77.0.1';

const sh = (...commands: string[]): string => execSync(commands.join(' && '), { encoding: 'utf8' });

export const addressOfHost = (id: number): string => `10.77.${id}.2`;
export const onHost = (id: number, command: readonly string[]): string[] => [
  'nsenter',
  `--net=/run/netns/b${id}`,
  ...command,
];

/** Runs a script as the first process of new namespaces, so that the hosts and their processes end with it. */
export function runInPrivateNetwork(args: readonly string[]): boolean {
  const command = [process.execPath, ...process.execArgv, ...args];
  const env = { ...process.env, FLOTILLA_UNSHARED: '1' };
  return (
    spawnSync('unshare', ['-nmpf', '--mount-proc', '--kill-child', ...command], { stdio: 'inherit', env }).status === 0
  );
}

export function createHosts(): void {
  if (!isInPrivateNetwork) throw new Error("This would change the machine's own network");
  sh(
    'mount -t tmpfs none /run',
    'sysctl -qw net.ipv4.ip_forward=1',
    'ip link set lo up',
    `ip addr add ${CLIENT_ADDRESS} dev lo`,
  );
  for (const id of HOSTS) {
    sh(
      `ip netns add b${id}`,
      `ip link add v${id} mtu 9000 type veth peer eth0 mtu 9000 netns b${id}`,
      `ip addr add 10.77.${id}.1/24 dev v${id}`,
      `ip link set v${id} up`,
      `ip route add ${addressOfHost(id)} dev v${id} src ${CLIENT_ADDRESS}`,
      `ip -n b${id} addr add ${addressOfHost(id)}/24 dev eth0`,
      `ip -n b${id} link set lo up`,
      `ip -n b${id} link set eth0 up`,
      `ip -n b${id} route add default via 10.77.${id}.1`,
    );
  }
}

/** Limits each direction of a host's interface, which its clients and its peers share. */
export function limit(id: number, megabits: number): void {
  const queue = `root tbf rate ${megabits}mbit burst 128k latency 30ms`;
  sh(`tc qdisc replace dev v${id} ${queue}`, `tc -n b${id} qdisc replace dev eth0 ${queue}`);
}

/** The router silently drops the packets from one host to another. */
export function cut(from: number, to: number): void {
  sh(`ip rule add from ${addressOfHost(from)} to ${addressOfHost(to)} blackhole`);
}

/** The host responds to nothing. The router keeps its hardware address, so no sender is told that it is unreachable. */
export function unplug(id: number): void {
  sh(`ip neigh change ${addressOfHost(id)} dev v${id} nud permanent`, `ip -n b${id} addr flush dev eth0`);
}

/** Everything that has left the hosts' interfaces, with headers and TCP's retransmissions. */
export function wireBytes(): number {
  return HOSTS.reduce((sum, id) => sum + JSON.parse(sh(`ip -j -s link show v${id}`))[0].stats64.rx.bytes, 0);
}
