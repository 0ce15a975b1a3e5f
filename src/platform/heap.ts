/** How V8 manages the memory of a node. */
import { setFlagsFromString } from 'node:v8';

/**
 * Lets the heap grow to four times its live size between full collections, which is V8's highest factor. V8 counts the
 * bytes of frames as heap, and a node's heap is small. So V8 would otherwise collect after every three megabytes
 * received, which costs more than reading them. Must be called before a node starts.
 */
export function reduceGcFrequency(): void {
  setFlagsFromString('--heap-growing-percent=300');
}
