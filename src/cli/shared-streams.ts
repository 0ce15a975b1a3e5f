/**
 * Node makes a pipe non-blocking as soon as any module touches its standard stream. That holds for all who share the
 * pipe, whose writes then fail with EAGAIN. `tangaroa lock` shares its pipes with other jobs, so it uses them as files.
 */
const { createReadStream, writeFileSync } = process.getBuiltinModule('node:fs');
const { Writable } = process.getBuiltinModule('node:stream');
const { isatty } = process.getBuiltinModule('node:tty');

function fileWriter(fd: number): NodeJS.WritableStream {
  return new Writable({
    write(chunk: Uint8Array, _, done): void {
      try {
        writeFileSync(fd, chunk);
      } catch (error) {
        return done(error as Error);
      }
      done();
    },
  });
}

/** Call this before any module imports `node:process`, which touches all three. Node opens a terminal again for itself. */
export function keepPipesBlocking(): void {
  for (const [fd, name] of ['stdin', 'stdout', 'stderr'].entries()) {
    if (isatty(fd)) continue;
    const value = fd === 0 ? createReadStream('', { fd, autoClose: false }) : fileWriter(fd);
    Object.defineProperty(process, name, { value });
  }
}
