/** The parts of `npm run check`. Each should take less than 15 minutes on two cores. */

/** The folders of `test/` in each part. The part `modules` has all others, so no new folder is forgotten. */
const FOLDERS = {
  simulations: ['answers', 'scenario', 'sim'],
  clusters: ['cluster'],
  releases: ['age', 'examples', 'releases'],
  operations: ['docs', 'faulty-network', 'soak'],
  tools: ['attack', 'bench', 'checks', 'fuzz', 'mutants', 'playground'],
};

const OUTAGES = 'test/sim/honest-failures/';

/** @param {readonly string[]} folders */
const only = (folders) => folders.map((folder) => `test/${folder}/`);

/** Uses the cores while tests wait. The other parts keep two cores busy, or have tests that a busy machine would fail. */
const THIRD_WORKER = '--maxWorkers=3';

/** The arguments of vitest for each part. @type {Readonly<Record<string, readonly string[]>>} */
export const TEST_PARTS = {
  modules: [
    THIRD_WORKER,
    ...Object.values(FOLDERS)
      .flat()
      .map((folder) => `--exclude=test/${folder}/**`),
  ],
  simulations: [...only(FOLDERS.simulations), `--exclude=${OUTAGES}**`],
  outages: [OUTAGES],
  clusters: only(FOLDERS.clusters),
  releases: only(FOLDERS.releases),
  operations: [THIRD_WORKER, ...only(FOLDERS.operations)],
  tools: only(FOLDERS.tools),
};

/** These parts depend on real time, so nothing runs beside them. */
export const REAL_TIME_PARTS = [...Object.keys(TEST_PARTS), 'attacks'];

export const PART_NAMES = ['static', 'seeds', 'mutants', 'fuzzer', ...REAL_TIME_PARTS];

/** A shorter run would not detect memory leaks. */
export const FUZZ_MINUTES = 9;

/** The simulator's runs in the part `seeds`, with their numbers of seeds. Each check draws the first seed. */
export const SEED_RUNS = [
  { name: 'seeds', flags: [], usual: 16, full: 46 },
  { name: 'calm seeds', flags: ['--calm'], usual: 6, full: 50 },
  { name: 'load seeds', flags: ['--load'], usual: 2, full: 8 },
  { name: 'censorship seeds', flags: ['--censorship'], usual: 2, full: 20 },
  { name: 'catch-up seeds', flags: ['--catch-up'], usual: 4, full: 40 },
  { name: 'progress seeds', flags: ['--progress'], usual: 16, full: 100 },
  { name: 'covert seeds', flags: ['--covert'], usual: 24, full: 300 },
  { name: 'lock seeds', flags: ['--locks'], usual: 6, full: 60 },
  { name: 'feed seeds', flags: ['--feeds'], usual: 4, full: 60 },
  { name: 'seeds with versions', flags: ['--versions'], usual: 8, full: 200 },
  // Nine consecutive seeds have each pending operation once. Each takes a minute.
  { name: 'schedules by term', flags: ['--terms=3'], usual: 2, full: 9 },
  { name: 'seeds of plain Raft', flags: ['--protocol=raft'], usual: 10, full: 41 },
];
