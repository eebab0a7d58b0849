/** Chooses log.dirs, and keeps the data of a development broker apart from that of a configured one. */
import { BrokerConfigError } from '../broker-property.ts';
import type { ContainerFacts } from './container-facts.ts';

const OWN_VOLUME = '/var/lib/flotilla';
/** Mount point → data directory. These are the defaults of Kafka's images, so compose files mount a volume there. */
const KAFKA_VOLUMES = [
  ['/var/lib/kafka/data', '/var/lib/kafka/data'],
  ['/var/lib/kafka', '/var/lib/kafka/data'],
  ['/tmp/kafka-logs', '/tmp/kafka-logs'],
  ['/tmp/kraft-combined-logs', '/tmp/kraft-combined-logs'],
] as const;

export function dataVolume({ mountPoints }: ContainerFacts): string {
  return KAFKA_VOLUMES.find(([mountPoint]) => mountPoints.has(mountPoint))?.[1] ?? OWN_VOLUME;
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

function holdsData(directory: string, facts: ContainerFacts): boolean {
  return facts.exists(`${directory}/meta.properties`);
}
