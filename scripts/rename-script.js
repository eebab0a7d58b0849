/**
 * Renames a script in package.json, to keep `prepare` out of the tarball. A git URL needs that script. A tarball is
 * already built, but npm would still ask its users to approve the script.
 */
import { readFileSync, writeFileSync } from 'node:fs';

const [from, to] = process.argv.slice(2);
writeFileSync('package.json', readFileSync('package.json', 'utf8').replace(`"${from}":`, `"${to}":`));
