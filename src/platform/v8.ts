/** How V8 manages the memory of a node. */
import { setFlagsFromString } from 'node:v8';

/** Must be called before a node starts. */
export function tuneV8(): void {
  // Lets the heap grow to four times its live size between full collections, which is V8's highest factor. A node's
  // heap is small, and V8 counts received frames as part of it. So by default V8 would collect after every three
  // megabytes received, which costs more than reading them.
  setFlagsFromString('--heap-growing-percent=300');
}
