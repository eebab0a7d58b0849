/** The checks of `npm run verify`, and how their programs are installed. */
import { GROUP_LIBRARIES, SHARE_LIBRARIES } from './groups/libraries.ts';
import { LIBRARIES_TO_INSTALL } from './outages/clients.ts';

export interface Check {
  /** Roughly how long it takes on two cores, once its programs are installed. */
  readonly minutes: number;
  /** The commands that the machine must have to install and run it. Java must be version 25 or newer. */
  readonly needs: readonly string[];
  readonly note?: string;
  /** Test files in this folder. */
  readonly tests: readonly string[];
  /** Program → the shell command that installs it into `$TOOLS/bin`. */
  readonly programs: Readonly<Record<string, string>>;
  /** Programs that only some tests need. If one cannot be installed, the others still run, and the check fails. */
  readonly clients?: Readonly<Record<string, string>>;
}

const CHROMIUM = 'apt-get install -y --no-install-recommends chromium fonts-dejavu-core';
const POSTGRESQL = 'apt-get install -y --no-install-recommends postgresql';
const VERSITYGW = 'GOBIN=$TOOLS/bin go install github.com/versity/versitygw/cmd/versitygw@v1.12.0';
/** Unpacks a Debian package without installing it or starting its service. */
const unpack = (name: string): string =>
  `cd $TOOLS && apt-get download ${name} && dpkg-deb -x ${name}_*.deb . && rm ${name}_*.deb && mkdir -p bin`;
const PROMETHEUS = `${unpack('prometheus')} && ln -sf ../usr/bin/prometheus ../usr/bin/promtool bin/`;
/** The command becomes executable last, so an interrupted installation is retried. */
const DUCKDB = [
  'python3 -m venv $TOOLS/duckdb',
  '$TOOLS/duckdb/bin/pip install -q duckdb==2.0.0 duckdb-extension-avro==2.0.0 duckdb-extension-iceberg==2.0.0 pytz',
  'mkdir -p $TOOLS/bin',
  `printf '#!/bin/sh\\nexec "%s/duckdb/bin/python" "$@"\\n' "$TOOLS" > $TOOLS/bin/duckdb-python`,
  'chmod +x $TOOLS/bin/duckdb-python',
].join(' && ');

const KUBERNETES = [
  'micromamba create -y -q -p $TOOLS/kubernetes -c conda-forge kubernetes-server=1.34 kubernetes-client=1.34 etcd=3.4',
  'mkdir -p $TOOLS/bin',
  'for name in etcd kube-apiserver kube-controller-manager kubectl; do ln -sf ../kubernetes/bin/$name $TOOLS/bin/; done',
].join(' && ');

const fromNpm = (name: string): string => `npm install --loglevel=error --global --prefix $TOOLS ${name}`;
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
const release = (commit: string): Record<string, string> => eachLibrary('release', 'upgrade/pack-release.sh', [commit]);

export const CHECKS: Readonly<Record<string, Check>> = {
  s3: {
    minutes: 3,
    needs: ['go'],
    tests: ['s3.verify.ts'],
    programs: { versitygw: VERSITYGW },
  },
  clouds: {
    minutes: 5,
    needs: ['go'],
    tests: ['clouds.verify.ts'],
    programs: { 'fake-gcs-server': 'test/verify/clouds/install.sh', 'azurite-blob': 'test/verify/clouds/install.sh' },
  },
  'tiered-storage': {
    minutes: 10,
    needs: ['go'],
    tests: ['tiered-storage.verify.ts', 'full-bucket.verify.ts'],
    programs: { versitygw: VERSITYGW },
  },
  security: {
    minutes: 1,
    needs: ['java', 'mvn', 'python3', 'go'],
    tests: ['security.verify.ts'],
    programs: {
      kcat: 'apt-get install -y --no-install-recommends kcat',
    },
    clients: {
      ...eachLibrary('client', 'clients/install.sh', ['franz-go', 'sarama']),
      'kafka-class': 'test/verify/security/install.sh',
    },
  },
  clients: {
    minutes: 4,
    needs: ['java', 'mvn', 'python3', 'go', 'cc'],
    tests: ['clients.verify.ts'],
    programs: {},
    clients: {
      'client-java-3.9': `${JAVA_PROGRAM} client-java-3.9 clients 3.9 JavaClient`,
      'client-java-4.4': `${JAVA_PROGRAM} client-java-4.4 clients 4.4 JavaClient`,
      ...eachLibrary('client', 'clients/install.sh', ['librdkafka', 'franz-go', 'sarama']),
    },
  },
  groups: {
    minutes: 10,
    needs: ['java', 'mvn', 'python3', 'go'],
    tests: ['groups/groups.verify.ts'],
    programs: {},
    clients: {
      ...eachLibrary('members', 'groups/install.sh', GROUP_LIBRARIES),
      'kafka-class': 'test/verify/security/install.sh',
    },
  },
  kafkajs: {
    minutes: 5,
    needs: ['java', 'mvn', 'python3'],
    tests: ['kafkajs/kafkajs.verify.ts'],
    programs: { 'kafka-class': 'test/verify/security/install.sh' },
  },
  outages: {
    minutes: 20,
    needs: ['java', 'mvn', 'python3', 'go'],
    tests: ['outages/outages.verify.ts'],
    programs: { 'kafka-4.4-class': `${JAVA_PROGRAM} kafka-4.4-class outages broker ''` },
    clients: eachLibrary('outage', 'outages/install.sh', LIBRARIES_TO_INSTALL),
  },
  fetch: {
    minutes: 2,
    needs: ['java', 'mvn', 'python3', 'go'],
    tests: ['fetch.verify.ts'],
    programs: {},
    clients: {
      'rack-java': `${JAVA_PROGRAM} rack-java clients 4.4 RackConsumer`,
      ...eachLibrary('rack', 'clients/install-rack-consumers.sh', ['platformatic', 'librdkafka', 'franz-go']),
    },
  },
  programs: {
    minutes: 4,
    needs: ['java', 'mvn'],
    tests: ['streams.verify.ts', 'connect.verify.ts', 'flink.verify.ts'],
    programs: {},
    clients: {
      'streams-count-and-join': `${JAVA_PROGRAM} streams-count-and-join programs streams CountAndJoin`,
      'connect-worker': `${JAVA_PROGRAM} connect-worker programs connect org.apache.kafka.connect.cli.ConnectDistributed`,
      'flink-copy': `${JAVA_PROGRAM} flink-copy programs flink FlinkCopy`,
      pg_ctlcluster: POSTGRESQL,
    },
  },
  karapace: {
    minutes: 1,
    needs: [],
    note: 'needs Karapace 3.15 on the PATH',
    tests: ['schema-registry.verify.ts'],
    programs: { karapace: 'echo "Karapace 3.15 is not on PyPI. Install it, and put karapace on the PATH"; exit 1' },
  },
  'change-data-capture': {
    minutes: 3,
    needs: ['java', 'mvn', 'python3'],
    tests: ['change-data-capture.verify.ts'],
    programs: {
      'connect-standalone.sh': `${JAVA_PROGRAM} connect-standalone.sh programs connect org.apache.kafka.connect.cli.ConnectStandalone`,
      duckdb: 'test/verify/install-duckdb.sh',
      pg_ctlcluster: POSTGRESQL,
    },
  },
  'share-groups': {
    minutes: 3,
    needs: ['java', 'mvn', 'python3', 'go'],
    tests: ['groups/share-groups.verify.ts'],
    programs: {},
    clients: eachLibrary('share', 'groups/install-share-consumer.sh', SHARE_LIBRARIES),
  },
  'kafka-tools': {
    minutes: 2,
    needs: ['java', 'mvn'],
    tests: ['kafka-tools.verify.ts'],
    programs: { 'kafka-tools': `${JAVA_PROGRAM} kafka-tools programs tools KafkaTools` },
  },
  package: {
    minutes: 15,
    needs: ['git'],
    note: "installs the last commit; needs the repository's history, and 6 GB for caches",
    tests: ['package.verify.ts'],
    programs: { 'package-tools': 'test/verify/install-package-tools.sh' },
  },
  upgrade: {
    minutes: 3,
    needs: ['git', 'python3'],
    note: "Linux only; needs the repository's history",
    tests: ['upgrade/upgrade.verify.ts'],
    programs: { ...release('2412c208'), 'duckdb-python': DUCKDB },
  },
  tutorial: {
    minutes: 1,
    needs: ['python3'],
    tests: ['tutorial.verify.ts'],
    programs: { duckdb: 'test/verify/install-duckdb.sh' },
  },
  migration: {
    minutes: 7,
    needs: ['java', 'mvn', 'python3'],
    tests: ['migration.verify.ts', 'mirror.verify.ts'],
    programs: {
      'kafka-class': 'test/verify/security/install.sh',
      'connect-mirror-maker.sh': `${JAVA_PROGRAM} connect-mirror-maker.sh programs mirror org.apache.kafka.connect.mirror.MirrorMaker`,
    },
  },
  queue: {
    minutes: 5,
    needs: ['cc', 'java', 'mvn', 'python3'],
    tests: ['queue.verify.ts'],
    programs: {},
    clients: { 'kafka-class': 'test/verify/security/install.sh' },
  },
  runtimes: {
    minutes: 1,
    needs: [],
    tests: ['runtimes.verify.ts'],
    programs: {},
    clients: { bun: fromNpm('bun@1.5'), deno: fromNpm('deno@2.9') },
  },
  nestjs: {
    minutes: 2,
    needs: [],
    tests: ['nestjs.verify.ts'],
    programs: { 'nestjs-modules': 'test/verify/nestjs/install.sh' },
  },
  opentelemetry: {
    minutes: 1,
    needs: [],
    tests: ['opentelemetry/opentelemetry.verify.ts'],
    programs: { 'opentelemetry-modules': 'test/verify/opentelemetry/install.sh' },
  },
  examples: { minutes: 2, needs: [], tests: ['examples.verify.ts'], programs: {} },
  runbooks: {
    minutes: 15,
    needs: ['curl', 'java', 'mvn', 'python3'],
    note: 'Linux only',
    tests: ['runbooks/'],
    programs: { 'kafka-class': 'test/verify/security/install.sh' },
  },
  deployment: {
    minutes: 5,
    needs: ['micromamba', 'openssl', 'systemd-analyze'],
    tests: ['deployment.verify.ts', 'watchdog.verify.ts'],
    programs: {
      etcd: KUBERNETES,
      'kube-apiserver': KUBERNETES,
      'kube-controller-manager': KUBERNETES,
      kubectl: KUBERNETES,
      'dockerfile-utils': fromNpm('dockerfile-utils@0.16.3'),
      logrotate: 'apt-get install -y --no-install-recommends logrotate',
    },
  },
  image: {
    minutes: 8,
    needs: ['docker', 'micromamba'],
    note: 'needs a container engine',
    tests: ['image.verify.ts'],
    programs: { 'docker-compose': fromConda('docker-compose') },
  },
  proxies: {
    minutes: 3,
    needs: ['micromamba', 'apt-get'],
    tests: ['proxies/proxies.verify.ts'],
    programs: {},
    clients: {
      traefik: fromConda('traefik'),
      grpcurl: fromConda('grpcurl'),
      haproxy: HAPROXY,
      nginx: `${unpack('nginx')} && ln -sf ../usr/sbin/nginx bin/`,
    },
  },
  console: {
    minutes: 7,
    needs: ['apt-get'],
    note: 'leaves screenshots in dist/screenshots',
    tests: [
      'states',
      'stories',
      'confirmations',
      'unknowns',
      'records',
      'queues',
      'jobs',
      'job-ids',
      'group-limits',
      'cluster',
      'lake',
      'mirror',
      'access',
      'schemas',
    ].map((name) => `console/${name}.verify.ts`),
    programs: { chromium: CHROMIUM },
  },
  'console-kafka': {
    minutes: 1,
    needs: ['apt-get', 'java', 'mvn', 'python3'],
    tests: ['console/kafka.verify.ts'],
    programs: { chromium: CHROMIUM, 'kafka-class': 'test/verify/security/install.sh' },
  },
  'console-figures': {
    minutes: 8,
    needs: ['apt-get'],
    note: '4 GB of disk',
    tests: ['console/figures.verify.ts'],
    programs: { chromium: CHROMIUM },
  },
  restore: {
    minutes: 5,
    needs: ['go'],
    tests: ['restore.verify.ts', 'released-bucket.verify.ts'],
    programs: { versitygw: VERSITYGW, ...release('7f6b73d3') },
  },
  'large-data': {
    minutes: 30,
    needs: ['git'],
    note: "needs 20 GB of disk and the repository's history",
    tests: ['wide-replay', 'copies', 'many-keys', 'many-aborts'].map((name) => `large-data/${name}.verify.ts`),
    programs: release('2412c208'),
  },
  'lake-alerts': {
    minutes: 20,
    needs: ['java', 'mvn', 'go', 'apt-get'],
    tests: ['lake-alerts.verify.ts'],
    programs: {
      versitygw: VERSITYGW,
      prometheus: PROMETHEUS,
      promtool: PROMETHEUS,
      'iceberg-catalog': 'test/verify/iceberg/install-java.sh',
      'libfaketime.so': `${unpack('libfaketime')} && cp usr/lib/*/faketime/libfaketimeMT.so.1 bin/libfaketime.so && chmod +x bin/libfaketime.so`,
    },
  },
  'largest-requests': {
    minutes: 15,
    needs: [],
    note: 'Linux only',
    tests: ['largest-requests.verify.ts'],
    programs: {},
  },
  doctor: {
    minutes: 4,
    needs: ['cc'],
    tests: ['doctor.verify.ts'],
    programs: {},
  },
  membership: {
    minutes: 3,
    needs: ['cc', 'java', 'mvn', 'python3'],
    tests: ['membership.verify.ts'],
    programs: { 'kafka-class': 'test/verify/security/install.sh' },
  },
  'cluster-alerts': {
    minutes: 6,
    needs: ['cc', 'go', 'apt-get'],
    tests: ['cluster-alerts.verify.ts'],
    programs: { versitygw: VERSITYGW, prometheus: PROMETHEUS, promtool: PROMETHEUS },
  },
  'lake-folder': {
    minutes: 1,
    needs: ['python3'],
    tests: ['lake-folder.verify.ts'],
    programs: { 'duckdb-python': DUCKDB },
  },
  lake: {
    minutes: 4,
    needs: ['java', 'mvn', 'python3', 'go', 'micromamba'],
    note: 'installs 1.5 GB',
    tests: ['lake.verify.ts'],
    programs: { versitygw: VERSITYGW, 'iceberg-python': 'test/verify/iceberg/install.sh' },
  },
  schemas: {
    minutes: 5,
    needs: ['java', 'mvn', 'python3', 'micromamba'],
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
  catalogs: {
    minutes: 10,
    needs: ['java', 'mvn', 'python3', 'go', 'micromamba'],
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
  iceberg: {
    minutes: 5,
    needs: ['java', 'mvn', 'python3', 'micromamba'],
    tests: ['iceberg.verify.ts'],
    programs: { 'iceberg-read': 'test/verify/iceberg/install.sh' },
  },
};
