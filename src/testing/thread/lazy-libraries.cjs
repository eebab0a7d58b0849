/** The build puts this in place of some packages, and so saves a first start from parsing them. */
const load = require('node:module').createRequire(__filename);

for (const name of ['Deflate', 'Registry', 'RE2JSException', 'RE2Set']) {
  Object.defineProperty(exports, name, { enumerable: true, get: () => load('./testing-libraries.cjs')[name] });
}
