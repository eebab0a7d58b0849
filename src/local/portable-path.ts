import { sep } from 'node:path';

/** Windows accepts forward slashes too, and they need no escaping in a properties file or in JavaScript. */
export function portablePath(path: string, separator: string = sep): string {
  return path.replaceAll(separator, '/');
}
