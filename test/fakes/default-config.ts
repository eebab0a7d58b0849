import { parseBrokerConfig } from '../../src/broker/config/parse-broker-config.ts';

export const DEFAULT_CONFIG = parseBrokerConfig(
  'node.id=1\ncontroller.quorum.voters=1@127.0.0.1:9192\nlog.dirs=/data',
).config;
