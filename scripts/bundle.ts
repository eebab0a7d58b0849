/**
 * The first step of the build bundles each program into one file, which cuts a broker's load time from 0.4 to 0.1 s of
 * CPU. The format is CommonJS, because only that can be precompiled (precompile.ts).
 */
import { chmodSync, copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join, relative } from 'node:path';
import { gzipSync } from 'node:zlib';
import { type BuildOptions, build } from 'esbuild';
import { build as buildSite, normalizePath, type Rolldown } from 'vite';
import { buildStamp, builtProgram, LAZY_LIBRARIES, PACKAGE_ROOT as root } from '../src/node/built-program.ts';
import { packedMapOf } from '../src/node/source-maps.ts';
import { billOfMaterials } from './bill-of-materials.ts';
import { buildCommit } from './build-commit.ts';
import { bundledLibraries } from './bundled-libraries.ts';
import { bundledLicenses } from './bundled-licenses.ts';
import { portableBuiltins } from './portable-builtins.ts';
import { slimSourceMap } from './slim-source-map.ts';

const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { name: string; version: string };
const { version } = manifest;
const commit = buildCommit(root, process.env.FLOTILLA_COMMIT);

/** Every other library is bundled, in whichever section of package.json it is. */
const EXTERNALS = [
  // Native code.
  '@node-rs/crc32',
  // flotilla/kafkajs extends the application's copy.
  'kafkajs',
  // Optional peers.
  '@azure/identity',
  '@azure/storage-blob',
  'google-auth-library',
  // grpc-js needs it only for channelz and load reports, which are off.
  '@grpc/proto-loader',
  // An unused option of the proxy agents.
  'kerberos',
];

/** No broker issues certificates. */
const LAZY_BUNDLES = [...LAZY_LIBRARIES, 'issue-certificate'];

// The directive counts only at the top of the file.
const banner = "'use strict';const importMetaUrl = require('node:url').pathToFileURL(__filename).href;";
/** Bundled into an ES module, a library has no file name. Its optional packages are then sought beside the program. */
const PORTABLE_BANNER = banner
  .replace('require', 'process.getBuiltinModule')
  .replace('__filename', "typeof __filename === 'string' ? __filename : (process.argv[1] ?? '.')");
const options: BuildOptions = {
  absWorkingDir: root,
  bundle: true,
  platform: 'node',
  target: 'node26',
  format: 'cjs',
  sourcemap: true,
  minifySyntax: true,
  minifyWhitespace: true,
  legalComments: 'inline',
  logLevel: 'warning',
  external: EXTERNALS,
  plugins: [
    {
      name: 'lazy-libraries',
      setup({ onResolve, onLoad }) {
        onResolve({ filter: new RegExp(`/(${LAZY_BUNDLES.join('|')})\\.ts$`) }, ({ path, kind }) =>
          kind === 'entry-point' ? undefined : { path: basename(path, '.ts'), namespace: 'lazy' },
        );
        onLoad({ filter: /./, namespace: 'lazy' }, ({ path }) => ({
          contents: `module.exports = require('./src/node/program-files.ts').runBundle('${path}.cjs');`,
          resolveDir: root,
        }));
      },
    },
  ],
  // A program that is compiled ahead cannot call import().
  supported: { 'dynamic-import': false },
  // CommonJS has no import.meta.
  define: {
    'import.meta.url': 'importMetaUrl',
    FLOTILLA_VERSION: JSON.stringify(version),
    FLOTILLA_COMMIT: JSON.stringify(commit),
  },
  banner: { js: banner },
  footer: { js: buildStamp(version, commit) },
};
const COMMAND: BuildOptions = { banner: { js: `#!/usr/bin/env node\n${banner}` } };
const ES_MODULE: BuildOptions = { format: 'esm', banner: {}, define: {} };
/** The demo has its own kafkajs, because the application may have any version. */
const WITH_KAFKAJS: BuildOptions = {
  ...ES_MODULE,
  external: EXTERNALS.filter((name) => name !== 'kafkajs'),
  banner: { js: "const require = (await import('node:module')).createRequire(import.meta.url);" },
};
/** CommonJS serves both import and require. Applications may bundle it again. */
const LIBRARY: BuildOptions = {
  banner: { js: PORTABLE_BANNER },
  plugins: [...options.plugins!, portableBuiltins],
  minifyWhitespace: false,
  sourcemap: 'external',
};
/** For bundles that mostly hold libraries, and for the second copy of the broker, which only tests run. */
const SHORT_NAMES: BuildOptions = { minifyIdentifiers: true };

const LAZY_IN_TESTS = Object.fromEntries(
  ['pako', 'prom-client', 're2js'].map((name) => [name, './src/testing/thread/lazy-libraries.cjs']),
);

interface Bundle {
  readonly source: string;
  readonly kind?: BuildOptions;
  /** The declarations of an export. */
  readonly types?: string;
}

/** By name in dist/src, where the bundles find each other. */
const BUNDLES: Readonly<Record<string, Bundle>> = {
  'flotilla.cjs': { source: 'src/bin/flotilla.ts', kind: COMMAND },
  'flotilla-broker.cjs': { source: 'src/bin/flotilla-broker.ts', kind: COMMAND },
  'main.cjs': { source: 'src/bin/main.ts' },
  'encoder-thread.cjs': { source: 'src/server/node/encoder-thread.ts' },
  'recompression-thread.cjs': { source: 'src/server/node/recompression-thread.ts' },
  'schema-thread.cjs': { source: 'src/server/node/schema-thread.ts' },
  'serve-console.cjs': { source: 'src/bin/serve-console.ts' },
  'aws-sdk.cjs': {
    source: 'src/node/s3/aws-sdk.ts',
    kind: { ...SHORT_NAMES, mainFields: ['module', 'main'] },
  },
  'foreign-parquet.cjs': { source: 'src/modules/lake/export/foreign-parquet.ts', kind: SHORT_NAMES },
  'issue-certificate.cjs': { source: 'src/local/issue-certificate.ts', kind: SHORT_NAMES },
  'parse-schema.cjs': { source: 'src/schemas/parse-schema.ts', kind: SHORT_NAMES },
  'web-tokens.cjs': { source: 'src/broker/security/sasl/web-tokens.ts', kind: SHORT_NAMES },
  'local.cjs': { source: 'src/bin/local.ts' },
  'local-console.js': { source: 'src/local/console-main.ts', kind: ES_MODULE },
  'local-demo.js': { source: 'src/local/demo/demo.ts', kind: WITH_KAFKAJS },
  'kafkajs.cjs': { source: 'src/kafkajs/kafkajs.ts', kind: LIBRARY, types: 'src/kafkajs/kafkajs.d.cts' },
  'kafkajs-register.cjs': { source: 'src/kafkajs/register.ts', kind: LIBRARY, types: 'src/kafkajs/register.d.cts' },
  'queue.cjs': { source: 'src/queue/queue.ts', kind: LIBRARY, types: 'src/queue/queue.d.cts' },
  'testing.cjs': {
    source: 'src/testing/testing.ts',
    kind: { ...LIBRARY, banner: { js: banner } },
    types: 'src/testing/testing.d.cts',
  },
  'testing-thread.cjs': { source: 'src/testing/thread/testing-thread.ts' },
  'testing-brokers.cjs': {
    source: 'src/testing/thread/serve-clusters.ts',
    kind: { ...SHORT_NAMES, alias: LAZY_IN_TESTS },
  },
  'testing-libraries.cjs': { source: 'src/testing/thread/testing-libraries.ts', kind: SHORT_NAMES },
};

/** What cluster.sh runs. */
const CLUSTER_SH = `import { createRequire } from 'node:module';
createRequire(import.meta.url)('../src/local.cjs').runClusterSh();
`;

const inputs = new Map<string, readonly string[]>();
for (const [name, { source, kind, types }] of Object.entries(BUNDLES)) {
  const outfile = builtProgram(name);
  const { metafile } = await build({ ...options, ...kind, entryPoints: [source], outfile, metafile: true });
  inputs.set(name, Object.keys(metafile.inputs));
  const map = slimSourceMap(readFileSync(`${outfile}.map`, 'utf8'));
  writeFileSync(packedMapOf(name), gzipSync(map, { level: 9, memLevel: 9 }));
  if (kind?.banner === COMMAND.banner) chmodSync(outfile, 0o755);
  if (types !== undefined) copyFileSync(join(root, types), outfile.replace(/\.cjs$/, '.d.cts'));
}
mkdirSync(join(root, 'dist/scripts'), { recursive: true });
writeFileSync(join(root, 'dist/scripts/cluster.js'), CLUSTER_SH);
writeFileSync(builtProgram('licenses.md'), bundledLicenses(bundledLibraries(root, inputs)));

// Tests set NODE_ENV=test, with which Vite builds larger pages.
process.env.NODE_ENV = 'production';
const site = (await buildSite({
  configFile: false,
  root: join(root, 'src/console/web'),
  logLevel: 'warn',
  // Bun builds inside node_modules, where Vite ignores tsconfig.json.
  oxc: { jsx: { runtime: 'automatic', importSource: 'preact' } },
  build: {
    outDir: join(root, 'dist/src/console-site'),
    emptyOutDir: true,
    modulePreload: false,
    license: { fileName: 'licenses.md' },
    // The first versions that support light-dark() in CSS.
    target: ['chrome123', 'firefox120', 'safari17.5'],
  },
})) as Rolldown.RolldownOutput;
const siteInputs = site.output.flatMap((file) => (file.type === 'chunk' ? file.moduleIds : []));
inputs.set(
  'console-site',
  siteInputs.map((path) => normalizePath(relative(root, path))),
);
writeFileSync(builtProgram('bom.cdx.json'), billOfMaterials(manifest, bundledLibraries(root, inputs)));
