import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

const MANIFEST = fileURLToPath(new URL('../../deploy/kubernetes.yaml', import.meta.url));

/** The broker.properties embedded in the pod template of the Kubernetes manifest. */
export function kubernetesProperties(): string {
  const [, block] = /^ {8}broker\.properties: \|\n((?: {10}.*\n)+)/m.exec(readFileSync(MANIFEST, 'utf8'))!;
  return block!.replaceAll(/^ {10}/gm, '');
}
