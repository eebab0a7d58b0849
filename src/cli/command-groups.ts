/** The headings of `flotilla --help`. */
export const COMMAND_GROUPS: Readonly<Record<string, readonly string[]>> = {
  'Run brokers:': ['local', 'broker', 'check'],
  'Work with topics and queues:': [
    'topics',
    'produce',
    'consume',
    'groups',
    'jobs',
    'schemas',
    'schedules',
    'transactions',
    'configs',
    'lake',
  ],
  'Watch the cluster:': ['cluster', 'console', 'doctor', 'resolve-trace'],
  'Change the cluster:': ['drain', 'undrain', 'decommission', 'rebalance', 'partitions', 'upgrade', 'mirror'],
  'Control access:': ['acls', 'users'],
  'Back up and repair:': ['backup', 'restore', 'recover', 'storage'],
  'Set up this command:': ['profiles', 'completion'],
};
