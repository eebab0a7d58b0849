/** Stands in for the kubelet: it runs each pod's broker as a process, with a folder for each volume claim. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect, vi } from 'vitest';
import { BrokerProcess, BUILT, withFewThreads } from '../support/broker-process.ts';
import type { Kubernetes } from './kubernetes.ts';
import { SOON } from './runbooks/machine.ts';
import { TEST_PROPERTIES } from './runbooks/site.ts';

interface Pod {
  readonly metadata: { name: string; annotations: Record<string, string>; labels: Record<string, string> };
  readonly spec: {
    containers: [
      {
        command?: string[];
        volumeMounts: { name: string; mountPath: string }[];
        readinessProbe: { httpGet: { path: string } };
      },
    ];
    volumes: { name: string; persistentVolumeClaim?: { claimName: string } }[];
  };
}

export class Kubelet {
  /** How many pods were still ready each time that one was deleted. */
  readonly readyAfterDeletions: number[] = [];
  readonly #folder = mkdtempSync(join(tmpdir(), 'flotilla-kubelet-'));
  readonly #kubernetes: Kubernetes;
  readonly #subnet: string;
  readonly #watch: ChildProcessWithoutNullStreams;
  readonly #pods = new Map<string, Pod>();
  readonly #brokers = new Map<string, BrokerProcess>();
  readonly #ready = new Set<string>();

  constructor(kubernetes: Kubernetes, subnet: string) {
    this.#kubernetes = kubernetes;
    this.#subnet = subnet;
    const path = '/api/v1/namespaces/default/pods?watch=true';
    this.#watch = spawn('kubectl', [`--kubeconfig=${kubernetes.accessFile}`, 'get', '--raw', path]);
    createInterface({ input: this.#watch.stdout }).on('line', (line) => {
      const { type, object } = JSON.parse(line) as { type: string; object: Pod };
      const { name } = object.metadata;
      this.#pods.set(name, object);
      if (type === 'ADDED') void this.restartContainer(name);
      if (type !== 'DELETED') return;
      this.#ready.delete(name);
      rmSync(join(this.#folder, `${name}.idle`), { force: true });
      this.readyAfterDeletions.push(this.#ready.size);
      this.#brokers.get(name)?.signal('SIGTERM');
    });
  }

  /** The logs of the current containers. */
  get output(): string {
    return [...this.#brokers.values()].map(({ output }) => output).join('');
  }

  /** A shell function that serves `kubectl exec` for idle pods. */
  get execFunction(): string {
    return `kubectl() {
      if [ $1 != exec ]; then command kubectl "$@"; return; fi
      local pod=${this.#folder}/$2; shift 3
      [ -e $pod.idle ] && POD_INDEX=\${pod##*-} "\${@/*broker.properties/$pod.properties}"
    }\n`;
  }

  loseVolume(claim: string): void {
    rmSync(join(this.#folder, claim), { recursive: true });
  }

  addressOf(index: number | string): string {
    return `${this.#subnet}.${Number(index) + 1}`;
  }

  /** Resolves when the pod's readiness probe has succeeded. */
  async restartContainer(name: string): Promise<void> {
    await this.#brokers.get(name)?.end('SIGTERM');
    const pod = this.#pods.get(name)!;
    const index = pod.metadata.labels['apps.kubernetes.io/pod-index']!;
    const file = join(this.#folder, `${name}.properties`);
    writeFileSync(file, this.#propertiesOf(pod, index) + TEST_PROPERTIES);
    if (pod.spec.containers[0].command !== undefined) return writeFileSync(join(this.#folder, `${name}.idle`), '');
    const broker = new BrokerProcess(file, { ...withFewThreads(BUILT, { POD_INDEX: index }), detached: true });
    this.#brokers.set(name, broker);
    const probe = `http://${this.addressOf(index)}:9292${pod.spec.containers[0].readinessProbe.httpGet.path}`;
    await vi.waitFor(async () => expect(await (await fetch(probe)).text(), broker.lastLine).toBe('ready\n'), SOON);
    this.#ready.add(name);
    this.#kubernetes.becomeReady(name);
  }

  async stop(): Promise<void> {
    this.#watch.kill();
    await Promise.all([...this.#brokers.values()].map((broker) => broker.end('SIGKILL')));
    rmSync(this.#folder, { recursive: true });
  }

  #propertiesOf({ metadata, spec }: Pod, index: string): string {
    const claimAt = (path: string): string => {
      const mount = spec.containers[0].volumeMounts.find(({ mountPath }) => mountPath === path);
      const claim = spec.volumes.find(({ name }) => name === mount?.name)?.persistentVolumeClaim;
      if (claim === undefined) throw new Error(`Pod ${metadata.name} has no volume at ${path}`);
      return join(this.#folder, claim.claimName);
    };
    return metadata.annotations['broker.properties']!.replaceAll(/(?<=^[\w.]+=)\/var\/lib\/[\w-]+/gm, claimAt)
      .replaceAll(/0\.0\.0\.0|\$\{env:POD_NAME\}\.flotilla(\.\$\{env:POD_NAMESPACE\}\.svc)?/g, this.addressOf(index))
      .replaceAll(/flotilla-(\d)\.flotilla/g, (_, other: string) => this.addressOf(other));
  }
}
