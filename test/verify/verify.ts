/**
 * Tests against third-party programs, which `npm test` skips because they need installing: `npm run verify -- s3`.
 * Programs that are not on the PATH are installed once into `~/.cache/flotilla-verify`. Options after the names go to
 * vitest, such as `-t PATTERN`.
 */
import { spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { homedir } from 'node:os';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { GROUP_LIBRARIES, SHARE_LIBRARIES } from './groups/libraries.ts';
import { installMissing } from './install-programs.ts';

interface Check {
  /** Test files in this folder. */
  readonly tests: readonly string[];
  /** Program → the shell command that installs it into `$TOOLS/bin`. */
  readonly programs: Readonly<Record<string, string>>;
  /** Programs that only some tests need. If one cannot be installed, the others still run, and the check fails. */
  readonly clients?: Readonly<Record<string, string>>;
  /** Its tests skip what needs a program that could not be installed. */
  readonly maySkip?: true;
}

const CHROMIUM = 'apt-get install -y --no-install-recommends chromium fonts-dejavu-core';
const POSTGRESQL = 'apt-get install -y --no-install-recommends postgresql';
const VERSITYGW = 'GOBIN=$TOOLS/bin go install github.com/versity/versitygw/cmd/versitygw@v1.8.0';
/** Unpacks a Debian package without installing it or starting its service. */
const unpack = (name: string): string =>
  `cd $TOOLS && apt-get download ${name} && dpkg-deb -x ${name}_*.deb . && rm ${name}_*.deb && mkdir -p bin`;
const PROMETHEUS = `${unpack('prometheus')} && ln -sf ../usr/bin/prometheus ../usr/bin/promtool bin/`;
/** The command becomes executable last, so an interrupted installation is retried. */
const DUCKDB = [
  'python3 -m venv $TOOLS/duckdb',
  '$TOOLS/duckdb/bin/pip install -q duckdb==1.5.5 duckdb-extension-avro==1.5.5 duckdb-extension-iceberg==1.5.5 pytz',
  'mkdir -p $TOOLS/bin',
  `printf '#!/bin/sh\\nexec "%s/duckdb/bin/python" "$@"\\n' "$TOOLS" > $TOOLS/bin/duckdb-python`,
  'chmod +x $TOOLS/bin/duckdb-python',
].join(' && ');

const KUBERNETES = [
  'micromamba create -y -q -p $TOOLS/kubernetes -c conda-forge kubernetes-server=1.34 kubernetes-client=1.34 etcd=3.4',
  'mkdir -p $TOOLS/bin',
  'for name in etcd kube-apiserver kube-controller-manager kubectl; do ln -sf ../kubernetes/bin/$name $TOOLS/bin/; done',
].join(' && ');

const fromConda = (name: string): string =>
  `micromamba create -y -q -p $TOOLS/${name} -c conda-forge ${name} && mkdir -p $TOOLS/bin && ln -sf ../${name}/bin/${name} $TOOLS/bin/`;
const HAPROXY = [
  ...['haproxy', 'liblua5.3-0', 'libopentracing-c-wrapper0', 'libopentracing1'].map(unpack),
  `printf '#!/bin/sh\\nLD_LIBRARY_PATH="%s" exec "%s/usr/sbin/haproxy" "$@"\\n' "$(echo $TOOLS/usr/lib/*-linux-gnu)" "$TOOLS" > bin/haproxy`,
  'chmod +x bin/haproxy',
].join(' && ');

const JAVA_PROGRAM = 'test/verify/install-java-program.sh';
/** The commands PREFIX-LIBRARY, which `script LIBRARY` installs one by one. */
const eachLibrary = (prefix: string, script: string, libraries: readonly string[]): Record<string, string> =>
  Object.fromEntries(libraries.map((library) => [`${prefix}-${library}`, `test/verify/${script} ${library}`]));

const CHECKS: Readonly<Record<string, Check>> = {
  s3: {
    tests: ['s3.verify.ts'],
    programs: { versitygw: VERSITYGW },
  },
  /** Five minutes. Needs Go. */
  clouds: {
    tests: ['clouds.verify.ts'],
    programs: { 'fake-gcs-server': 'test/verify/clouds/install.sh', 'azurite-blob': 'test/verify/clouds/install.sh' },
  },
  'tiered-storage': {
    tests: ['tiered-storage.verify.ts', 'full-bucket.verify.ts'],
    programs: { versitygw: VERSITYGW },
  },
  /** A minute. Needs Java 17, Maven, Go and Python 3. */
  security: {
    tests: ['security.verify.ts'],
    programs: {
      kcat: 'apt-get install -y --no-install-recommends kcat',
    },
    clients: {
      ...eachLibrary('client', 'clients/install.sh', ['franz-go', 'sarama']),
      'kafka-class': 'test/verify/security/install.sh',
    },
  },
  /** Three minutes. Needs Java 17, Maven, Go and Python 3. */
  clients: {
    tests: ['clients.verify.ts'],
    programs: {},
    clients: {
      'client-java-3.9': `${JAVA_PROGRAM} client-java-3.9 clients 3.9 JavaClient`,
      'client-java-4.3': `${JAVA_PROGRAM} client-java-4.3 clients 4.3 JavaClient`,
      ...eachLibrary('client', 'clients/install.sh', ['librdkafka', 'franz-go', 'sarama']),
    },
  },
  /** Ten minutes. Needs Java 17, Maven, Go and Python 3. */
  groups: {
    tests: ['groups/groups.verify.ts'],
    programs: {},
    clients: {
      ...eachLibrary('members', 'groups/install.sh', GROUP_LIBRARIES),
      'kafka-class': 'test/verify/security/install.sh',
    },
  },
  /** Five minutes. Needs Java 17, Maven and Python 3. */
  kafkajs: {
    tests: ['kafkajs/kafkajs.verify.ts'],
    programs: { 'kafka-class': 'test/verify/security/install.sh' },
  },
  /** Two minutes. Needs Java 17, Maven, Go and Python 3. */
  fetch: {
    tests: ['fetch.verify.ts'],
    programs: {},
    clients: {
      'rack-java': `${JAVA_PROGRAM} rack-java clients 4.3 RackConsumer`,
      ...eachLibrary('rack', 'clients/install-rack-consumers.sh', ['platformatic', 'librdkafka', 'franz-go']),
    },
  },
  /** Four minutes. Needs Java 17 and Maven; the schema registry is skipped unless `karapace` is on the PATH. */
  programs: {
    tests: ['streams.verify.ts', 'connect.verify.ts', 'flink.verify.ts', 'schema-registry.verify.ts'],
    programs: {},
    clients: {
      'streams-count-and-join': `${JAVA_PROGRAM} streams-count-and-join programs streams CountAndJoin`,
      'connect-worker': `${JAVA_PROGRAM} connect-worker programs connect org.apache.kafka.connect.cli.ConnectDistributed`,
      'flink-copy': `${JAVA_PROGRAM} flink-copy programs flink FlinkCopy`,
      pg_ctlcluster: POSTGRESQL,
    },
  },
  /** Three minutes. Needs Java 17, Maven and Python 3. */
  'change-data-capture': {
    tests: ['change-data-capture.verify.ts'],
    programs: {
      'connect-standalone.sh': `${JAVA_PROGRAM} connect-standalone.sh programs connect org.apache.kafka.connect.cli.ConnectStandalone`,
      duckdb: 'test/verify/install-duckdb.sh',
      pg_ctlcluster: POSTGRESQL,
    },
  },
  /** Three minutes. Needs Java 17, Maven, Go and Python 3. */
  'share-groups': {
    tests: ['groups/share-groups.verify.ts'],
    programs: {},
    clients: eachLibrary('share', 'groups/install-share-consumer.sh', SHARE_LIBRARIES),
  },
  /** Two minutes. Needs Java 17 and Maven. */
  'kafka-tools': {
    tests: ['kafka-tools.verify.ts'],
    programs: { 'kafka-tools': `${JAVA_PROGRAM} kafka-tools programs tools KafkaTools` },
  },
  /** A quarter of an hour, and 6 GB of caches. Installs the last commit with each package manager, under Node 24. */
  package: { tests: ['package.verify.ts'], programs: { 'package-tools': 'test/verify/install-package-tools.sh' } },
  /** Five minutes. Needs Linux, Python 3 and the repository's history. */
  upgrade: {
    tests: ['upgrade/upgrade.verify.ts'],
    programs: { 'release-4439d0e0': 'test/verify/upgrade/pack-release.sh 4439d0e0', 'duckdb-python': DUCKDB },
  },
  /** Half a minute. Needs Python 3. */
  tutorial: { tests: ['tutorial.verify.ts'], programs: { duckdb: 'test/verify/install-duckdb.sh' } },
  /** Three minutes. Needs Java 17, Maven and Python 3. */
  migration: {
    tests: ['migration.verify.ts'],
    programs: {
      'kafka-class': 'test/verify/security/install.sh',
      'connect-mirror-maker.sh': `${JAVA_PROGRAM} connect-mirror-maker.sh programs mirror org.apache.kafka.connect.mirror.MirrorMaker`,
    },
  },
  /** Five minutes. Needs a C compiler, Java 17, Maven and Python 3. */
  queue: { tests: ['queue.verify.ts'], programs: {}, clients: { 'kafka-class': 'test/verify/security/install.sh' } },
  /** A minute. */
  nestjs: {
    tests: ['nestjs.verify.ts'],
    programs: { 'nestjs-modules': 'test/verify/nestjs/install.sh' },
  },
  /** A quarter of an hour. Linux only. Needs curl, and what `security` needs. */
  runbooks: {
    tests: ['test/verify/runbooks/'],
    programs: { 'kafka-class': 'test/verify/security/install.sh' },
  },
  /** Five minutes. Needs micromamba, openssl and systemd's tools. */
  deployment: {
    tests: ['deployment.verify.ts', 'watchdog.verify.ts'],
    programs: {
      etcd: KUBERNETES,
      'kube-apiserver': KUBERNETES,
      'kube-controller-manager': KUBERNETES,
      kubectl: KUBERNETES,
      'dockerfile-utils': 'npm install --loglevel=error --global --prefix $TOOLS dockerfile-utils@0.16.3',
      logrotate: 'apt-get install -y --no-install-recommends logrotate',
    },
  },
  /** Three minutes. Needs micromamba and Debian's apt. */
  proxies: {
    tests: ['proxies/proxies.verify.ts'],
    programs: {
      traefik: fromConda('traefik'),
      grpcurl: fromConda('grpcurl'),
      haproxy: HAPROXY,
      nginx: `${unpack('nginx')} && ln -sf ../usr/sbin/nginx bin/`,
    },
    maySkip: true,
  },
  /** Four minutes. Leaves a screenshot of every page in every state in dist/screenshots. */
  console: {
    tests: ['states', 'stories', 'records', 'queues', 'cluster', 'lake', 'access', 'schemas'].map(
      (name) => `console/${name}.verify.ts`,
    ),
    programs: { chromium: CHROMIUM },
  },
  /** A minute. Needs what `security` needs. */
  'console-kafka': {
    tests: ['console/kafka.verify.ts'],
    programs: { chromium: CHROMIUM, 'kafka-class': 'test/verify/security/install.sh' },
  },
  /** Eight minutes, and 4 GB of disk. */
  'console-figures': {
    tests: ['console/figures.verify.ts'],
    programs: { chromium: CHROMIUM },
  },
  /** Two minutes. */
  restore: {
    tests: ['restore.verify.ts'],
    programs: { versitygw: VERSITYGW },
  },
  /** Twenty minutes: faults have to last. Needs Java 17 and Maven. */
  'lake-alerts': {
    tests: ['lake-alerts.verify.ts'],
    programs: {
      versitygw: VERSITYGW,
      prometheus: PROMETHEUS,
      promtool: PROMETHEUS,
      'iceberg-catalog': 'test/verify/iceberg/install-java.sh',
      'libfaketime.so': `${unpack('libfaketime')} && cp usr/lib/*/faketime/libfaketimeMT.so.1 bin/libfaketime.so && chmod +x bin/libfaketime.so`,
    },
  },
  /** A quarter of an hour. Linux only. */
  'largest-requests': { tests: ['largest-requests.verify.ts'], programs: {} },
  /** Four minutes. Needs a C compiler. */
  doctor: { tests: ['doctor.verify.ts'], programs: {} },
  /** Three minutes. Needs a C compiler, and what `security` needs. */
  membership: { tests: ['membership.verify.ts'], programs: { 'kafka-class': 'test/verify/security/install.sh' } },
  /** Six minutes. Needs a C compiler. */
  'cluster-alerts': {
    tests: ['cluster-alerts.verify.ts'],
    programs: { versitygw: VERSITYGW, prometheus: PROMETHEUS, promtool: PROMETHEUS },
  },
  /** Twenty seconds, and as much to install; a part of CI. Needs Python 3. */
  'lake-folder': {
    tests: ['lake-folder.verify.ts'],
    programs: { 'duckdb-python': DUCKDB },
  },
  /** Four minutes, and 1.5 GB to install; needs what `iceberg` needs. */
  lake: {
    tests: ['lake.verify.ts'],
    programs: { versitygw: VERSITYGW, 'iceberg-python': 'test/verify/iceberg/install.sh' },
  },
  /** Five minutes. Needs what `iceberg` needs. */
  schemas: {
    tests: ['clients', 'kills', 'formats', 'tables', 'evolved', 'manual', 'fuzz'].map(
      (name) => `schemas/${name}.verify.ts`,
    ),
    programs: {},
    clients: {
      duckdb: 'test/verify/install-duckdb.sh',
      ...eachLibrary('schemas', 'schemas/install.sh', ['python', 'confluent-js']),
      'avro-verdicts': `${JAVA_PROGRAM} avro-verdicts schemas 1.12 AvroVerdicts`,
      'iceberg-python': 'test/verify/iceberg/install.sh',
    },
  },
  /** Up to ten minutes. Needs Java 17, Maven, Go, Python 3 and micromamba. */
  catalogs: {
    tests: ['catalogs/catalogs.verify.ts'],
    programs: {
      versitygw: VERSITYGW,
      'iceberg-python': 'test/verify/iceberg/install.sh',
    },
    clients: {
      'nessie-server': 'test/verify/catalogs/install-nessie.sh',
      'unity-server': `${JAVA_PROGRAM} unity-server catalogs unity io.unitycatalog.server.UnityCatalogServer`,
      weed: 'micromamba create -y -q -p $TOOLS/seaweedfs -c conda-forge seaweedfs=4.18 && ln -sf ../seaweedfs/bin/weed $TOOLS/bin/',
    },
  },
  /** Needs Java 17, Maven and Python 3. */
  iceberg: {
    tests: ['iceberg.verify.ts'],
    programs: { 'iceberg-read': 'test/verify/iceberg/install.sh' },
  },
};

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const TOOLS = join(homedir(), '.cache/flotilla-verify');
const PLACE = {
  cwd: ROOT,
  env: { ...process.env, TOOLS, PATH: `${process.env.PATH}${delimiter}${join(TOOLS, 'bin')}` },
};

function verify(name: string, options: readonly string[]): boolean {
  const check = CHECKS[name];
  if (check === undefined) {
    console.error(`Unknown check: ${name}. Choose from: ${Object.keys(CHECKS).join(', ')}`);
    return false;
  }
  const failures = installMissing(check.programs, PLACE);
  let hasPassed = false;
  if (failures.length === 0 || check.maySkip) {
    failures.push(...installMissing(check.clients ?? {}, PLACE));
    const vitest = ['vitest', 'run', '--config', 'test/verify/vitest.config.ts', ...check.tests, ...options];
    hasPassed = spawnSync('npx', vitest, { ...PLACE, stdio: 'inherit' }).status === 0;
  }
  // After the tests, whose output would bury them.
  for (const failure of failures) console.error(`\n${failure}`);
  return hasPassed && (failures.length === 0 || check.maySkip === true);
}

const words = process.argv.slice(2);
const firstOption = words.findIndex((word) => word.startsWith('-'));
const names = firstOption < 0 ? words : words.slice(0, firstOption);
if (names.length === 0) {
  console.error(`Say what to verify: npm run verify -- ${Object.keys(CHECKS).join(' ')}`);
  process.exit(2);
}
mkdirSync(TOOLS, { recursive: true });
process.exitCode = names.map((name) => verify(name, words.slice(names.length))).every((passed) => passed) ? 0 : 1;
