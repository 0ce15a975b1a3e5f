/** The files that containers take from a clone must be readable by their users, whatever the clone's umask was. */
import { expect, test } from 'vitest';
import { recipeOf } from './blocks.ts';
import { read } from './pages.ts';

test('the recipe for Compose makes each mounted file readable', () => {
  const mounts = read('examples/deploy/compose.yaml').matchAll(/^ +- (?:\.\/|(?=\.\.))(\S+?):/gmu);
  const [, opened = ''] =
    /^chmod a\+r (.*) &&/mu.exec(recipeOf('examples/deploy/README.md', 'compose up')) ?? [];
  expect([...mounts].map(([, file]) => file!).sort()).toEqual(opened.split(' ').sort());
});

test('the image has only files that its build has made, or has made readable', () => {
  const dockerfile = read('examples/deploy/Dockerfile');
  const copied = [...dockerfile.matchAll(/^COPY --from=build \/opt\/tangaroa\/(\S+)/gmu)].map(
    ([, name]) => name,
  );
  const [, opened] = /^RUN chmod 644 (\S+)/mu.exec(dockerfile) ?? [];
  expect(copied).toEqual([opened, 'node_modules', 'dist']);
});
