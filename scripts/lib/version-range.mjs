/** Reads the version ranges of `engines`. It replaces the package semver, because it runs before `npm ci`. */

/**
 * Whether a range such as `^20.19.0 || 22 || >=24` includes a version.
 *
 * @param {string} range @param {string} version
 * @throws if the range has another form
 */
export function includesVersion(range, version) {
  const [major = 0, minor = 0, patch = 0] = version.split('.').map((part) => parseInt(part, 10));
  const results = range.split('||').map((alternative) => {
    const bound = /^(?:(>=|\^) *(\d+)(?:\.(\d+|x))?(?:\.(\d+|x))?|(\d+))$/u.exec(
      alternative.trim(),
    );
    if (bound === null) throw new Error(`cannot read the version range ${range}`);
    const [, operator, first = bound[5], ...rest] = bound;
    const [minorMin = 0, patchMin = 0] = rest.map((part) => Number(part) || 0);
    if (major !== Number(first)) return operator === '>=' && major > Number(first);
    return minor === minorMin ? patch >= patchMin : minor > minorMin;
  });
  return results.includes(true);
}
