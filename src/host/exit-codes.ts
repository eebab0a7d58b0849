/** How a broker or a supervisor ends. `refused` means that a restart with this configuration would not help. */
export const EXIT = { stopped: 0, failed: 1, refused: 2 } as const;
