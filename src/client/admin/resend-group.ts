const SUFFIX = '.resent-dead-letters';

/** The consumer group whose committed offsets say how far a share group's dead letters have been sent again. */
export const resendGroupOf = (shareGroup: string): string => shareGroup + SUFFIX;

export const isResendGroup = (group: string): boolean => group.endsWith(SUFFIX);
