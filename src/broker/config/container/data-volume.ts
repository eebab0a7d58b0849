/** Chooses log.dirs, and keeps the data of a development broker apart from that of a configured one. */
import { BrokerConfigError } from '../broker-property.ts';
import type { ContainerFacts } from './container-facts.ts';
import { isWithin } from './mounts.ts';

const OWN_VOLUME = '/var/lib/flotilla';
/** Mount point → data directory. These are the defaults of Kafka's images, so compose files mount a volume there. */
const KAFKA_VOLUMES = [
  ['/var/lib/kafka/data', '/var/lib/kafka/data'],
  ['/var/lib/kafka', '/var/lib/kafka/data'],
  ['/tmp/kafka-logs', '/tmp/kafka-logs'],
  ['/tmp/kraft-combined-logs', '/tmp/kraft-combined-logs'],
] as const;
const BITNAMI_VOLUMES = ['/bitnami/kafka/data', '/bitnami/kafka', '/bitnami'];
const BITNAMI_DIRECTORY = '/bitnami/kafka/data';
/** Mounts that are evidently not meant for the data. */
const OTHER_PURPOSES = /^\/(proc|sys|dev|run|etc|mnt\/shared|var\/(log|run))(\/|$)|^\/tmp$/;

/** The data directory if log.dirs is not set. As in Confluent's image, a volume wins over `logDir`, which is log.dir. */
export function dataVolume(facts: ContainerFacts, logDir?: string): string {
  const isMounted = (mountPoint: string): boolean => facts.mounts.some(({ path }) => path === mountPoint);
  const ofKafka = KAFKA_VOLUMES.find(([mountPoint]) => isMounted(mountPoint))?.[1];
  const plain = logDir ?? ofKafka ?? OWN_VOLUME;
  if (isInUse(plain, facts)) return plain;
  return ofKafka ?? (BITNAMI_VOLUMES.some(isMounted) ? BITNAMI_DIRECTORY : plain);
}

/** Throws if new data would end with the container, although it has a volume that none of the `settings` names. */
export function rejectUnusedVolume(directory: string, settings: readonly string[], facts: ContainerFacts): void {
  const volumes = facts.mounts.filter(({ isLasting }) => isLasting).map(({ path }) => path);
  if (isInUse(directory, facts) || volumes.some((path) => isWithin(directory, path))) return;
  const unused = volumes.find(
    (path) =>
      !OTHER_PURPOSES.test(path) && !settings.some((each) => each.includes(path)) && facts.isEmptyDirectory(path),
  );
  if (unused === undefined) return;
  throw new BrokerConfigError(
    `The volume at ${unused} is unused, and the data in ${directory} would be lost with the container. Allowed: the volume mounted at ${directory}; or KAFKA_LOG_DIRS with either path`,
  );
}

/** A broker whose file or variables have gone missing must neither serve its data unprotected, nor start empty. */
export function developmentDirectory(directory: string, facts: ContainerFacts): string {
  if (holdsData(directory, facts)) {
    throw new BrokerConfigError(
      `${directory} holds the data of a configured broker, but the container has neither a properties file nor KAFKA_CONTROLLER_QUORUM_VOTERS. Restore its configuration, or mount an empty volume for a development broker`,
    );
  }
  return developmentFolder(directory);
}

/** A configured broker must not use the development folder, where it would be served if its configuration were lost. */
export function rejectDevelopmentData(directory: string, facts: ContainerFacts): void {
  if (withoutSlash(directory) === developmentFolder(dataVolume(facts))) {
    throw new BrokerConfigError(`${directory} is reserved for a development broker. Allowed: any other directory`);
  }
  const folder = developmentFolder(directory);
  if (holdsData(directory, facts) || !holdsData(folder, facts)) return;
  throw new BrokerConfigError(
    `${directory} holds the data of a development broker. To keep it on node 1, move the contents of ${folder} there, and remove that folder. Otherwise mount an empty volume`,
  );
}

function developmentFolder(directory: string): string {
  return `${withoutSlash(directory)}/development`;
}

function withoutSlash(directory: string): string {
  return directory.replace(/\/+$/, '');
}

function isInUse(directory: string, facts: ContainerFacts): boolean {
  return holdsData(directory, facts) || holdsData(developmentFolder(directory), facts);
}

function holdsData(directory: string, facts: ContainerFacts): boolean {
  return facts.exists(`${directory}/meta.properties`);
}
