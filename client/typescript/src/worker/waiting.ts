// Every wait has a signal, whose reason says what took too long or has ended.

/** Timers fire at once beyond this. */
const LONGEST_MS = 2 ** 31 - 1;

/** Runs work with a signal that follows the outer one and ends after so long. */
export async function within<T>(
  ms: number,
  what: string,
  outer: AbortSignal,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  outer.throwIfAborted();
  const inner = new AbortController();
  const follow = () => inner.abort(outer.reason);
  const timer = setTimeout(() => inner.abort(new Error(`${what} took more than ${ms} ms`)), Math.min(ms, LONGEST_MS));
  outer.addEventListener("abort", follow);
  try {
    return await Promise.race([work(inner.signal), new Changes().until<never>(inner.signal, () => undefined)]);
  } finally {
    clearTimeout(timer);
    outer.removeEventListener("abort", follow);
    inner.abort();
  }
}

/** Ends early, and without an error, with the signal. */
export const pause = (ms: number, signal: AbortSignal) =>
  within(ms, "a pause", signal, () => new Promise(() => {})).catch(() => {});

export const reasonOf = (error: unknown) => (error instanceof Error ? error.message : String(error));

/** Wakes those who wait for some state. */
export class Changes {
  private readonly waiting = new Set<() => void>();

  notify() {
    for (const wake of this.waiting) wake();
  }

  /** Looks after every change, until there is something. */
  async until<T>(signal: AbortSignal, look: () => T | undefined | false): Promise<T> {
    for (;;) {
      signal.throwIfAborted();
      const found = look();
      if (found !== undefined && found !== false) return found;
      await new Promise<void>((resolve) => {
        const wake = () => {
          this.waiting.delete(wake);
          signal.removeEventListener("abort", wake);
          resolve();
        };
        this.waiting.add(wake);
        signal.addEventListener("abort", wake);
      });
    }
  }
}

/** The result for the first candidate that works, or the last one's error. */
export async function firstOf<C, T>(candidates: C[], none: string, attempt: (candidate: C) => Promise<T>): Promise<T> {
  let failure: unknown = new Error(none);
  for (const candidate of candidates) {
    try {
      return await attempt(candidate);
    } catch (error) {
      failure = error;
    }
  }
  throw failure;
}
