/** A CycloneDX file of the libraries in the bundles. It has no timestamp, so that a build can be reproduced. */
import type { BundledLibrary } from './bundled-libraries.ts';

interface Package {
  readonly name: string;
  readonly version: string;
  readonly license?: string;
}

export function billOfMaterials(product: Package, libraries: readonly BundledLibrary[]): string {
  // Two folders can hold the same version.
  const components = Array.from(Map.groupBy(libraries, packageUrl).values(), (copies) => ({
    ...componentOf('library', copies[0]!),
    properties: Array.from(new Set(copies.flatMap(({ bundles }) => [...bundles])), (value) => ({
      name: 'flotilla:bundle',
      value,
    })),
  }));
  const bill = {
    bomFormat: 'CycloneDX',
    specVersion: '1.5',
    version: 1,
    metadata: { component: componentOf('application', product) },
    components,
    dependencies: [{ ref: packageUrl(product), dependsOn: components.map(({ purl }) => purl) }],
  };
  return `${JSON.stringify(bill, null, 2)}\n`;
}

interface Component {
  readonly type: 'application' | 'library';
  readonly 'bom-ref': string;
  readonly name: string;
  readonly version: string;
  readonly purl: string;
  readonly licenses: readonly { readonly expression: string }[];
}

function componentOf(type: Component['type'], { name, version, license }: Package): Component {
  const purl = packageUrl({ name, version });
  return { type, 'bom-ref': purl, name, version, purl, licenses: license ? [{ expression: license }] : [] };
}

function packageUrl({ name, version }: Package): string {
  return `pkg:npm/${name.replace('@', '%40')}@${version}`;
}
