/** How an attack reports what it did and saw. A round in which the attack did nothing does not count. */
export interface AttackReporter {
  /** Reports an action. `what` is a short phrase, always the same for the same action. */
  did(what: string, times?: number): void;
  /** Reports an observation in one short line. */
  say(line: string): void;
  /** Reports a violated guarantee, in one sentence. */
  broke(guarantee: string): void;
  /** Like `broke`, for a violation that an overloaded computer can cause as well. */
  late(guarantee: string): void;
  /** Reports that the round ended before the attack could have done harm, so that it is not judged. */
  unfinished(reason: string): void;
  /** Reports that something other than its defence has stopped the attack, so that the round does not count. */
  missed(reason: string): void;
}
