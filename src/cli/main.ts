#!/usr/bin/env node
/** The entry point of `tangaroa`: runs one command, and exits with its exit code. */
import process from 'node:process';
import { RELEASE } from '../platform/release.ts';
import { buildProgram } from './program.ts';
import { realWorld } from './real-world.ts';
import { describeFailure } from './report-error.ts';

const world = realWorld();
try {
  const program = await buildProgram(world, RELEASE, process.argv[2]);
  await program.parseAsync(process.argv);
} catch (error) {
  const { text, exitCode } = describeFailure(error, world, process.argv);
  process.exitCode = exitCode;
  if (text !== '') await world.err.write(text);
}
