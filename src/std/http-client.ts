/** Outgoing HTTP requests. On Node: `src/node/http/node-http-client.ts`. */
export interface HttpClientRequest {
  readonly method: 'GET' | 'HEAD' | 'POST' | 'PUT' | 'DELETE';
  /** `http:` or `https:`. */
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
  /** Covers everything from connecting to the last byte of the response. */
  readonly timeoutMs: number;
}

export interface HttpClientReply {
  readonly status: number;
  /** Names in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array;
}

export interface HttpClient {
  /** Resolves for any status and follows no redirects. Rejects without a full response: the outcome is then unknown. */
  send(request: HttpClientRequest): Promise<HttpClientReply>;
}
