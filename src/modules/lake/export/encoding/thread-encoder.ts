/**
 * Both sides of the encoder that runs in a worker thread. Batches, files and rejected records are sent as bytes, and
 * everything else as small objects.
 */

import { TableError, type TableErrorKind } from '../../../../iceberg/table-error.ts';
import type { TableSchema } from '../../../../iceberg/table-schema.ts';
import type { Thread, ThreadMessage } from '../../../../std/thread.ts';
import type {
  EncodedFile,
  EncodeResult,
  Encoder,
  EncodeTask,
  PickedRows,
  RecordSlice,
  Reject,
  UnreadableBatch,
} from '../encoder.ts';

type SentFile = Omit<EncodedFile, 'content'> & { readonly pieces: number };
type SentReject = Omit<Reject, 'key' | 'headers' | 'value'> & {
  readonly hasKey: boolean;
  readonly hasHeaders: boolean;
  readonly hasValue: boolean;
};

type Question =
  | {
      readonly kind: 'encode';
      readonly task: Omit<EncodeTask, 'slices'>;
      readonly slices: readonly (Omit<RecordSlice, 'batches'> & { readonly pieces: number })[];
    }
  | { readonly kind: 'rejects'; readonly schema: TableSchema; readonly rejects: readonly SentReject[] }
  | { readonly kind: 'merge'; readonly schema: TableSchema }
  | { readonly kind: 'pick'; readonly schema: TableSchema; readonly picked: PickedRows };

type Answer =
  | Exclude<EncodeResult, { kind: 'files' }>
  | {
      readonly kind: 'files';
      readonly files: readonly SentFile[];
      readonly rejects: readonly SentReject[];
      readonly skipped: number;
      readonly unreadable: readonly UnreadableBatch[];
    }
  | { readonly kind: 'file'; readonly file: SentFile }
  /** Sent explicitly, so that the error keeps its class across threads. */
  | { readonly kind: 'tableError'; readonly reason: TableErrorKind; readonly message: string };

export class ThreadEncoder implements Encoder {
  readonly #thread: Thread;

  /** The thread must run {@link answerEncoder}. */
  constructor(thread: Thread) {
    this.#thread = thread;
  }

  async encode({ slices, ...task }: EncodeTask): Promise<EncodeResult> {
    const { answer, bytes } = await this.#ask({
      body: {
        kind: 'encode',
        task,
        slices: slices.map(({ batches, ...slice }) => ({ ...slice, pieces: batches.length })),
      },
      bytes: slices.flatMap(({ batches }) => batches),
    });
    if (answer.kind === 'file') throw new Error('The encoder thread sent an unexpected response');
    if (answer.kind !== 'files') return answer;
    return {
      ...answer,
      files: answer.files.map((file) => receiveFile(file, bytes)),
      rejects: answer.rejects.map((reject) => receiveReject(reject, bytes)),
    };
  }

  encodeRejects(schema: TableSchema, rejects: readonly Reject[]): Promise<EncodedFile> {
    return this.#askForFile({ kind: 'rejects', schema, rejects: rejects.map(sendReject) }, bytesOf(rejects));
  }

  merge(schema: TableSchema, files: readonly Uint8Array[]): Promise<EncodedFile> {
    return this.#askForFile({ kind: 'merge', schema }, files);
  }

  pick(schema: TableSchema, file: Uint8Array, picked: PickedRows): Promise<EncodedFile> {
    return this.#askForFile({ kind: 'pick', schema, picked }, [file]);
  }

  close(): Promise<void> {
    return this.#thread.close();
  }

  async #askForFile(question: Question, given: readonly Uint8Array[]): Promise<EncodedFile> {
    const { answer, bytes } = await this.#ask({ body: question, bytes: given });
    if (answer.kind !== 'file') throw new Error('The encoder thread sent an unexpected response');
    return receiveFile(answer.file, bytes);
  }

  async #ask(message: { readonly body: Question; readonly bytes: readonly Uint8Array[] }) {
    const { body, bytes } = await this.#thread.call(message);
    const answer = body as Answer;
    if (answer.kind === 'tableError') throw new TableError(answer.reason, answer.message);
    return { answer, bytes: new Pieces(bytes) };
  }
}

/** The worker's message handler. */
export async function answerEncoder(encoder: Encoder, { body, bytes }: ThreadMessage): Promise<ThreadMessage> {
  try {
    return await work(encoder, body as Question, new Pieces(bytes));
  } catch (error) {
    if (!(error instanceof TableError)) throw error;
    const answer: Answer = { kind: 'tableError', reason: error.kind, message: error.message };
    return { body: answer, bytes: [] };
  }
}

async function work(
  encoder: Encoder,
  question: Question,
  pieces: Pieces,
): Promise<{ readonly body: Answer; readonly bytes: readonly Uint8Array[] }> {
  if (question.kind !== 'encode') {
    const file = await makeFile(encoder, question, pieces);
    return { body: { kind: 'file', file: sendFile(file) }, bytes: file.content };
  }
  const slices = question.slices.map(({ pieces: count, ...slice }) => ({ ...slice, batches: pieces.takeMany(count) }));
  const result = await encoder.encode({ ...question.task, slices });
  if (result.kind !== 'files') return { body: result, bytes: [] };
  const { files, rejects, skipped, unreadable } = result;
  return {
    body: {
      kind: 'files',
      files: files.map(sendFile),
      rejects: rejects.map(sendReject),
      skipped,
      unreadable,
    },
    bytes: [...files.flatMap(({ content }) => content), ...bytesOf(rejects)],
  };
}

function makeFile(
  encoder: Encoder,
  question: Exclude<Question, { kind: 'encode' }>,
  pieces: Pieces,
): Promise<EncodedFile> {
  switch (question.kind) {
    case 'merge':
      return encoder.merge(question.schema, pieces.rest());
    case 'pick':
      return encoder.pick(question.schema, pieces.take(), question.picked);
    case 'rejects':
      return encoder.encodeRejects(
        question.schema,
        question.rejects.map((reject) => receiveReject(reject, pieces)),
      );
  }
}

function sendFile({ content, ...file }: EncodedFile): SentFile {
  return { ...file, pieces: content.length };
}

function receiveFile({ pieces, ...file }: SentFile, bytes: Pieces): EncodedFile {
  return { ...file, content: bytes.takeMany(pieces) };
}

function sendReject({ key, headers, value, ...reject }: Reject): SentReject {
  return { ...reject, hasKey: key !== null, hasHeaders: headers !== null, hasValue: value !== null };
}

function bytesOf(rejects: readonly Reject[]): readonly Uint8Array[] {
  return rejects.flatMap(({ key, headers, value }) => [key, headers, value]).filter((bytes) => bytes !== null);
}

function receiveReject({ hasKey, hasHeaders, hasValue, ...reject }: SentReject, bytes: Pieces): Reject {
  const take = (isThere: boolean): Uint8Array | null => (isThere ? bytes.take() : null);
  return { ...reject, key: take(hasKey), headers: take(hasHeaders), value: take(hasValue) };
}

class Pieces {
  readonly #bytes: readonly Uint8Array[];
  #next = 0;

  constructor(bytes: readonly Uint8Array[]) {
    this.#bytes = bytes;
  }

  take(): Uint8Array {
    return this.#bytes[this.#next++]!;
  }

  takeMany(count: number): readonly Uint8Array[] {
    this.#next += count;
    return this.#bytes.slice(this.#next - count, this.#next);
  }

  rest(): readonly Uint8Array[] {
    return this.#bytes.slice(this.#next);
  }
}
