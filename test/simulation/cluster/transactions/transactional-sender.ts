/**
 * A transactional application. It commits or aborts, and sometimes crashes, exceeds its timeout, misses an EndTxn
 * response, or aborts with a batch in flight.
 */
import { ErrorCode, errorName } from '../../../../src/kafka-protocol/error-codes.ts';
import { Violation } from '../../raft-oracle.ts';
import type { ProcessedInputs } from './processed-inputs.ts';
import { type LedgerTransaction, ledgerRecord, type TransactionLedger } from './transaction-ledger.ts';
import type { TransactionOracle } from './transaction-oracle.ts';
import { type Attempt, type TransactionalProducer, tryOnce } from './transactional-producer.ts';

const PAUSE_MS = 60;
const INIT_MS = 2_000;
const WRITES_MAX = 6;
const DEATHS = 0.05;
const COMMITS = 0.7;
const LOST_ANSWERS = 0.1;
const STRAY_BATCHES = 0.5;
/** The sender occasionally sleeps past timeouts up to this length. */
const NAP_MAX_MS = 1_000;

const FENCED = [ErrorCode.INVALID_PRODUCER_EPOCH, ErrorCode.PRODUCER_FENCED, ErrorCode.INVALID_PRODUCER_ID_MAPPING];
const ABORTS = [ErrorCode.INVALID_TXN_STATE, ErrorCode.TRANSACTION_ABORTABLE];

export interface TransactionalSenderOptions {
  readonly producer: TransactionalProducer;
  readonly ledger: TransactionLedger;
  readonly oracle: TransactionOracle;
  readonly partitions: number;
  /** The inputs that it transforms, if any. */
  readonly inputs: ProcessedInputs | undefined;
}

export class TransactionalSender {
  readonly #options: TransactionalSenderOptions;
  readonly #producer: TransactionalProducer;
  #needsIdentity = true;
  /** An earlier transaction's EndTxn. With an epoch per transaction, resending it must be safe at any time. */
  #earlierEnd: Attempt | undefined;
  #isActive = true;
  #ended: Promise<void> = Promise.resolve();

  constructor(options: TransactionalSenderOptions) {
    this.#options = options;
    this.#producer = options.producer;
  }

  start(failed: (error: unknown) => void): void {
    this.#ended = this.#run().catch(failed);
  }

  /** Resolves when its last transaction has an outcome. */
  stop(): Promise<void> {
    this.#isActive = false;
    return this.#ended;
  }

  async #run(): Promise<void> {
    const { client } = this.#producer.options;
    const { random } = client.options;
    while (this.#isActive) {
      await client.rest(random.chance(0.3) ? 0 : random.below(3 * PAUSE_MS));
      await (this.#needsIdentity ? this.#init() : this.#transact());
    }
    this.#producer.disconnect();
    this.#options.inputs?.close();
    client.close();
  }

  async #init(): Promise<void> {
    const errorCode = await this.#producer.init(INIT_MS);
    if (errorCode === ErrorCode.REQUEST_TIMED_OUT) return;
    if (this.#succeeded(errorCode, FENCED)) this.#needsIdentity = false;
    else this.#restart();
  }

  async #transact(): Promise<void> {
    const { ledger, partitions, inputs } = this.#options;
    const { identity, options } = this.#producer;
    const { client, transactionalId, timeoutMs } = options;
    const { random } = client.options;
    const name = `${transactionalId} ${identity.producerId}.${identity.producerEpoch}`;
    const transaction = ledger.begin(name, inputs && { group: inputs.group, next: await inputs.next() });
    inputs?.know(undefined);
    const commits = random.chance(COMMITS);
    let isWhole = true;
    for (let left = random.between(1, WRITES_MAX); left > 0 && isWhole; left--) {
      isWhole = await this.#write(transaction, random.below(partitions), commits);
      if (random.chance(0.2)) await client.rest(random.below(4 * PAUSE_MS));
      if (timeoutMs <= NAP_MAX_MS && random.chance(0.05)) await client.sleep(timeoutMs);
      if (this.#earlierEnd && random.chance(0.1)) await tryOnce(this.#producer.coordinator, this.#earlierEnd);
    }
    if (isWhole && inputs !== undefined) {
      const position = { groupId: inputs.group, offset: transaction.inputs!.next };
      isWhole = this.#wasTaken(await this.#producer.commitPosition(position));
    }
    if (random.chance(DEATHS)) {
      transaction.outcome = 'aborted';
      return this.#restart();
    }
    if (isWhole && commits) await this.#commit(transaction);
    else await this.#abort(transaction, isWhole);
  }

  /** Records that will be aborted reuse the keys of earlier records, which compaction must still keep. */
  async #write(transaction: LedgerTransaction, partition: number, commits: boolean): Promise<boolean> {
    const { random } = this.#producer.options.client.options;
    const values = Array.from({ length: random.between(1, 3) }, () => this.#options.ledger.newValue(transaction));
    const records = values.map((value) =>
      ledgerRecord(value, commits ? value : random.below(value + 1), random.below(300)),
    );
    const { errorCode, baseOffset } = await this.#producer.write(partition, records);
    if (!this.#wasTaken(errorCode)) return false;
    transaction.writes.push(...values.map((value, at) => ({ partition, value, offset: baseOffset + at })));
    return true;
  }

  async #commit(transaction: LedgerTransaction): Promise<void> {
    const producer = this.#producer;
    const { client, isRenewing } = producer.options;
    transaction.outcome = 'unknown';
    const attempt = producer.endAttempt(true);
    const isRepeated = client.options.random.chance(LOST_ANSWERS);
    if (isRepeated) await tryOnce(producer.coordinator, attempt);
    const acknowledged = this.#options.oracle.commitBegins(producer.identity);
    const { errorCode, attempts } = await producer.end(true);
    if (this.#succeeded(errorCode, [...FENCED, ErrorCode.TRANSACTION_ABORTABLE])) {
      acknowledged();
      transaction.outcome = 'committed';
      this.#options.inputs?.know(transaction.inputs!.next);
      if (isRenewing) this.#earlierEnd = attempt;
    } else if (errorCode === ErrorCode.TRANSACTION_ABORTABLE) await this.#abort(transaction, false);
    else {
      if (attempts === 1 && !isRepeated) transaction.outcome = 'aborted';
      this.#restart();
    }
  }

  /** `isWhole`: all batches were acknowledged, so the sequences are known. */
  async #abort(transaction: LedgerTransaction, isWhole: boolean): Promise<void> {
    const { client, isRenewing } = this.#producer.options;
    transaction.outcome = 'aborted';
    const stray = isWhole && client.options.random.chance(STRAY_BATCHES) ? this.#sendStray(transaction) : undefined;
    const [{ errorCode }] = await Promise.all([this.#producer.end(false), stray]);
    if (!this.#succeeded(errorCode, isRenewing ? FENCED : [...FENCED, ErrorCode.INVALID_TXN_STATE])) this.#restart();
    else if (!isRenewing && (!isWhole || stray !== undefined)) this.#needsIdentity = true;
  }

  /** Sends a batch that races with the marker of its transaction. */
  async #sendStray(transaction: LedgerTransaction): Promise<void> {
    const { client } = this.#producer.options;
    const { partition } = transaction.writes[0]!;
    const attempt = this.#producer.writeAttempt(partition, [ledgerRecord(this.#options.ledger.newValue(transaction))]);
    await client.sleep(12 * client.options.random.next());
    await tryOnce(this.#producer.route(partition), attempt);
  }

  #restart(): void {
    this.#producer.restart();
    this.#needsIdentity = true;
  }

  #wasTaken(errorCode: number): boolean {
    return this.#succeeded(errorCode, [...FENCED, ...ABORTS, ErrorCode.REQUEST_TIMED_OUT]);
  }

  #succeeded(errorCode: number, possible: readonly number[]): boolean {
    if (errorCode === ErrorCode.NONE || possible.includes(errorCode)) return errorCode === ErrorCode.NONE;
    throw new Violation(`The producer of ${this.#producer.options.transactionalId} got ${errorName(errorCode)}`);
  }
}
