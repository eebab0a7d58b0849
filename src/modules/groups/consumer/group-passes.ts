/**
 * Serves the requests of one KIP-848 group in passes. A pass runs the waiting requests on the draft, proposes what they
 * changed as one command, and responds after apply. Requests that arrive meanwhile form the next pass, so a thousand
 * members that start together cost a few entries.
 */
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import type { ConsumerHost } from './consumer-host.ts';

/** Bounds the time for which a pass and its responses hold the event loop. */
const PASS_STEPS_MAX = 50;
const WAITING_STEPS_MAX = 100_000;

export interface Step<Result> {
  /** Changes the membership. The function that it returns runs once the targets are up to date. */
  begin(): () => Result;
  done(result: Result): void;
  failed(errorCode: ErrorCode): void;
  /**
   * Whether the result tells its client nothing new. Any other result needs a quorum, or a deposed coordinator could
   * fence a healthy member, or hand out a partition that has a new owner.
   */
  isRoutine?(result: Result): boolean;
}

export interface PassHooks {
  /** Runs between the two halves of the steps. */
  settle(): void;
  /** Proposes the changes of the pass. Returns false, and does not call `done`, if there are none. */
  store(done: (errorCode: ErrorCode) => void): boolean;
  /** The pass has been applied, has failed, or had nothing to store. */
  ended(): void;
}

interface Finished {
  readonly step: Step<unknown>;
  readonly result: unknown;
}

export class GroupPasses {
  readonly #host: Pick<ConsumerHost, 'soon' | 'confirm'>;
  readonly #hooks: PassHooks;
  readonly #waiting: Step<unknown>[] = [];
  #isBusy = false;
  #closedWith: ErrorCode | undefined;

  constructor(host: Pick<ConsumerHost, 'soon' | 'confirm'>, hooks: PassHooks) {
    this.#host = host;
    this.#hooks = hooks;
  }

  get isIdle(): boolean {
    return !this.#isBusy && this.#waiting.length === 0;
  }

  submit<Result>(step: Step<Result>): void {
    if (this.#closedWith !== undefined) return step.failed(this.#closedWith);
    if (this.#waiting.length >= WAITING_STEPS_MAX) return step.failed(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
    this.#waiting.push(step);
    if (!this.#isBusy) this.#run();
  }

  /** A step that no client waits for. It is never refused. */
  submitOwn(change: () => void): void {
    if (this.#closedWith !== undefined) return;
    const nothing = (): void => {};
    const begin = (): (() => void) => {
      change();
      return nothing;
    };
    this.#waiting.push({ begin, done: nothing, failed: nothing, isRoutine: () => true });
    if (!this.#isBusy) this.#run();
  }

  /** The steps of a running pass get its outcome. */
  close(errorCode: ErrorCode): void {
    this.#closedWith = errorCode;
    for (const step of this.#waiting.splice(0)) step.failed(errorCode);
  }

  #run(): void {
    if (this.#closedWith !== undefined) return;
    this.#isBusy = true;
    const begun: { step: Step<unknown>; finish: () => unknown }[] = [];
    // A step can submit another, which then joins this pass.
    for (let step = this.#waiting[0]; step !== undefined && begun.length < PASS_STEPS_MAX;) {
      begun.push({ step, finish: step.begin() });
      step = this.#waiting[begun.length];
    }
    this.#waiting.splice(0, begun.length);
    this.#hooks.settle();
    const finished = begun.map(({ step, finish }): Finished => ({ step, result: finish() }));
    if (this.#hooks.store((errorCode) => this.#end(finished, errorCode))) return;
    const isRoutine = ({ step, result }: Finished): boolean => step.isRoutine?.(result) ?? false;
    const news = finished.filter((each) => !isRoutine(each));
    if (news.length > 0) this.#host.confirm((errorCode) => respond(news, errorCode));
    this.#end(finished.filter(isRoutine), ErrorCode.NONE);
  }

  #end(finished: readonly Finished[], errorCode: ErrorCode): void {
    if (this.#waiting.length > 0) this.#host.soon(() => this.#run());
    else this.#isBusy = false;
    this.#hooks.ended();
    respond(finished, errorCode);
  }
}

function respond(finished: readonly Finished[], errorCode: ErrorCode): void {
  for (const { step, result } of finished) {
    if (errorCode === ErrorCode.NONE) step.done(result);
    else step.failed(errorCode);
  }
}
