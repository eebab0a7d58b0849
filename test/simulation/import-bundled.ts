import { withBundle } from './with-bundle.ts';

/** Imports a module of the simulation as one bundled file. `entry` is relative to the project. */
export function importBundled<Module>(entry: string): Promise<Module> {
  return withBundle(entry, (file) => import(file) as Promise<Module>);
}
