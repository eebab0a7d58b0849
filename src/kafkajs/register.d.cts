/** This module is imported only for its effect on kafkajs. */
export {};
