/** What the broker uses of packages that few tests need. lazy-libraries.cjs has the same names. */
export { Deflate } from 'pako';
export { Registry } from 'prom-client';
export { RE2JSException, RE2Set } from 're2js';
