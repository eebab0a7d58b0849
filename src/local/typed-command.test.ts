import { expect, it } from 'vitest';
import { typedCommand } from './typed-command.ts';

it.each([
  ['/clone/dist/scripts/cluster.js', 'npm/11.0.0', './cluster.sh'],
  ['/usr/bin/flotilla', undefined, 'flotilla local'],
  ['/app/node_modules/.bin/flotilla', 'npm/11.0.0 node/v24.0.0', 'npx flotilla local'],
  ['/app/node_modules/.bin/flotilla', 'pnpm/10.0.0 npm/?', 'pnpm flotilla local'],
])('%s under %s was typed as %s', (file, agent, typed) => {
  expect(typedCommand({ argv: ['node', file], env: { npm_config_user_agent: agent } })).toBe(typed);
});
