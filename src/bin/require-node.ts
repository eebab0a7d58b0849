/** The first import of each command. On an older Node, a broker would fail only when it first needs what is missing. */
const NODE_MIN = 26;
/** A service manager must not start the broker again. */
const EXIT_CANNOT_START = 2;

if (Number.parseInt(process.versions.node, 10) < NODE_MIN) {
  process.stderr.write(`Flotilla needs Node.js ${NODE_MIN} or newer, but ${process.execPath} is ${process.version}\n`);
  process.exit(EXIT_CANNOT_START);
}
