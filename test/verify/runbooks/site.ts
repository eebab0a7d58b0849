import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { build } from '../../support/build.ts';
import { claimPorts } from '../../support/claim-ports.ts';
import { manual, manualProperties } from '../../support/manual.ts';
import { Ledger } from './ledger.ts';
import { Machine, PROPERTIES } from './machine.ts';

export const WAL_VOLUME = manualProperties('deployment.md#a-volume-for-the-wal');
export const TWO_BROKERS = 'broker.host=machine-1\nbrokers.per.host=2\n';

export const LAYOUTS = [
  { name: 'one directory', properties: '', isHost: false },
  { name: 'two brokers per host and wal.dir', properties: WAL_VOLUME + TWO_BROKERS, isHost: true },
] as const;

/** The small sizes keep many brokers on one computer cheap. */
export const TEST_PROPERTIES = `wal.segment.bytes=4194304
disk.reserve.bytes=1048576
offsets.topic.num.partitions=3
`;

/** Loopback addresses that no other test uses until this one ends. Only Linux has them. */
export async function claimSubnet(): Promise<string> {
  const { ports, release } = await claimPorts(1);
  onTestFinished(release);
  return `127.${ports[0]! >> 8}.${ports[0]! & 255}`;
}

/** Three machines that were set up as deployment.md says, with records in the topic `orders`. */
export class Site {
  readonly machines: readonly [Machine, Machine, Machine];
  readonly orders: Ledger;
  readonly #folder = mkdtempSync(join(tmpdir(), 'flotilla-site-'));
  readonly #subnet: string;
  readonly #brokers: string[];
  readonly #properties: string;

  private constructor(subnet: string, properties: string) {
    this.#subnet = subnet;
    this.#brokers = [1, 2, 3].map((id) => `${subnet}.${id}:9092`);
    this.#properties = properties;
    mkdirSync(join(this.#folder, 'my-bucket/flotilla'), { recursive: true });
    onTestFinished(() => rmSync(this.#folder, { recursive: true, maxRetries: 5 }));
    this.machines = [this.#machine(1), this.#machine(2), this.#machine(3)];
    this.orders = this.ledger('orders');
  }

  static async start(properties = ''): Promise<Site> {
    build();
    const site = new Site(await claimSubnet(), properties);
    await Promise.all(site.machines.map((machine) => site.#install(machine)));
    await site.onAll(manual('deployment.md#with-systemd', 'flotilla check', 'systemctl enable'));
    await site.ready();
    await site.orders.create();
    // A new topic needs only a majority, so a third replica may still be starting.
    await site.ready();
    return site;
  }

  /** Installs a further machine, and does not start it. */
  async add(id: number): Promise<Machine> {
    const machine = this.#machine(id);
    await this.#install(machine);
    return machine;
  }

  ledger(topic: string): Ledger {
    return new Ledger(topic, this.#brokers, (script) => this.run(script));
  }

  /** Runs a script on machine 1. */
  run(script: string, exitCode = 0): Promise<string> {
    return this.machines[0].run(script, exitCode);
  }

  onAll(script: string, exitCode = 0): Promise<string[]> {
    return Promise.all(this.machines.map((machine) => machine.run(script, exitCode)));
  }

  async ready(): Promise<void> {
    for (const machine of this.machines) await machine.ready();
  }

  /** Gives the machines these properties, and restarts them one at a time. */
  async roll(properties: string): Promise<void> {
    for (const machine of this.machines) {
      machine.configure(properties);
      await machine.run('systemctl restart flotilla');
      await this.ready();
    }
  }

  #machine(id: number): Machine {
    const machine = new Machine(id, this.#folder, this.#subnet, this.#brokers);
    onTestFinished(({ task }) => {
      machine.powerOff();
      if (task.result?.state === 'fail') console.log(`Machine ${id}: ${machine.journal.slice(-1_500)}`);
    });
    return machine;
  }

  async #install(machine: Machine): Promise<void> {
    await machine.run(manual('deployment.md#with-systemd', 'cd ', 'broker.properties', '.service', 'logrotate'));
    machine.configure(readFileSync(machine.localize(PROPERTIES), 'utf8'));
    machine.configure(`node.id=${machine.id}\nraft.network.trusted=true\n${TEST_PROPERTIES}${this.#properties}`);
  }
}
