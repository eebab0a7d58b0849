import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

const MANIFEST = fileURLToPath(new URL('../../deploy/kubernetes.yaml', import.meta.url));

/** The broker.properties embedded in the Kubernetes manifest. */
export function kubernetesProperties(): string {
  const [, block] = /^ {2}broker\.properties: \|\n((?: {4}.*\n)+)/m.exec(readFileSync(MANIFEST, 'utf8'))!;
  return block!.replaceAll(/^ {4}/gm, '');
}
