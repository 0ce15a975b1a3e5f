/**
 * Finds a data directory inside another. `cp -r` and `scp -r` put one there if their target exists, and the node would
 * then start from the old files without a sign of it.
 */
import { existsSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { NODE_KEY_FILE } from '../../storage/node-keys.ts';
import { displayPath } from './files.ts';

export interface NestingWarning {
  readonly text: string;
  readonly advice: string;
}

const hasNodeKey = (directory: string): boolean => existsSync(path.join(directory, NODE_KEY_FILE));

function childrenOf(directory: string): readonly string[] {
  try {
    return readdirSync(directory).map((name) => path.join(directory, name));
  } catch {
    // The caller opens the directory next, and reports this error with its advice.
    return [];
  }
}

/** Looks one level below and above the directory of a node. */
export function findNestedDataDirectories(given: string, cwd: string): readonly NestingWarning[] {
  const own = path.resolve(cwd, given);
  const parent = path.dirname(own);
  const inner = childrenOf(own).filter(hasNodeKey);
  if (parent !== own && hasNodeKey(parent) && hasNodeKey(own)) inner.push(own);
  // A directory with several nodes and no key of its own is a cluster's directory, as `init` makes it.
  if (inner.length > 1 && !hasNodeKey(own)) return [];
  return inner.map((directory) => {
    const [inside, outside] = [directory, path.dirname(directory)].map((each) =>
      displayPath(each, cwd),
    );
    return {
      text: `the data directory ${inside} is inside ${outside}, as after a copy to a path that existed`,
      advice: `if it was meant to replace ${outside}, stop the node, move ${outside} away, and put the inner directory in its place`,
    };
  });
}
