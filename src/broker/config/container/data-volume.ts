/** Chooses log.dirs if no variable sets it. */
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
export function developmentDirectory(facts: ContainerFacts): string {
  const volume = dataVolume(facts);
  if (facts.exists(`${volume}/meta.properties`)) {
    throw new BrokerConfigError(
      `${volume} holds the data of a configured broker, but the container has neither a properties file nor KAFKA_CONTROLLER_QUORUM_VOTERS. Restore its configuration, or mount an empty volume for a development broker`,
    );
  }
  return `${volume}/development`;
}
