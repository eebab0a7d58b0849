import { CONFIG_TYPE, text } from './config-definition.ts';

export const EXEMPT_CLIENT_IDS = 'gateway.exempt.client.ids';

export const GATEWAY_PROPERTIES = {
  [EXEMPT_CLIENT_IDS]: text({
    default: '',
    type: CONFIG_TYPE.list,
    allowed: 'comma-separated client ids; * matches any characters',
    documentation:
      'kafkajs clients that see the real partition leaders instead of a gateway. Meant for admin tools: an exempt producer can lose records when leaders change.',
    parse: (value): readonly string[] =>
      value
        .split(',')
        .map((pattern) => pattern.trim())
        .filter((pattern) => pattern !== ''),
  }),
};
