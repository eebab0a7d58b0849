/** The client id of the command line and the console. They take the brokers in Metadata for those that are online. */
export const TOOL_CLIENT_ID = 'flotilla';
