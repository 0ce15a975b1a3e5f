/** The messages for files that a later release wrote. */
export const LATER_RELEASE_REASON = 'a later release of Tangaroa wrote it';

/** `found` is the number of the file's format, and `known` the highest that this release knows. */
export function describeLaterFormat(found: number, known: number): string {
  return `has format ${found}, but this release supports only up to ${known}: ${LATER_RELEASE_REASON}`;
}

export function describeUnknownField(name: string): string {
  return `has a field ${name}, which this release does not know: it is misspelt, or ${LATER_RELEASE_REASON}`;
}

export const LATER_RELEASE_ADVICE =
  'Nothing is damaged: start the later release again, and delete nothing';
