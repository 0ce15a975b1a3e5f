/** Types the recipes of the manual into simulated hosts, as a reader does. */
import { appendFileSync, copyFileSync } from 'node:fs';
import { BLOCKS, type Block } from './blocks.ts';
import type { Hosts } from './hosts.ts';
import { appliesTo, commandsOf, companiesOf, type Feature } from './marks.ts';

/** The machine of the clients and of the remote etcd program. Hosts with lower numbers are for nodes. */
export const PROGRAMS = 8;
export const WORKSTATION = 9;

const PAGES = /^docs\/(?:tutorial|monitoring|operations|backups|upgrading|tls|etcd|sharing)\.md/u;
const DEMANDED = BLOCKS.filter(({ place }) => PAGES.test(place));

/** The blocks that the operator does not type, each by a text of its own, with the reason. */
const NOT_TYPED: Readonly<Record<string, string>> = {
  'kind: ClusterConfiguration': 'needs kubeadm and a container engine',
  scrape_configs: 'is a file for Prometheus',
  '8101/events': 'shows an example of a stream that never ends',
  '/move.js': 'needs an etcd to move from, which move-from-etcd.test.ts has',
  '$ tangaroa put greeting': 'shows its output, which the test of the tutorial compares',
  'client remove shop': 'needs a backlog, which test/cluster/backlog.test.ts makes',
  'member remove n1': 'needs a backlog, which test/cluster/backlog.test.ts makes',
  '$ tangaroa restore': 'needs a fork; test/backup/fork-check.test.ts runs this command on one',
  '$ tangaroa evidence': 'needs a convicted node, and names evidence by a number of its own',
};

/** A command that runs until Ctrl-C, and what it prints once it serves. */
const SERVER = /tangaroa (?:start|dev|gateway) /u;
const SERVING = 'etcd-listening|Ctrl-C stops|gateway-listening';

/** The commands that have been typed into any installation. */
export class TypedCommands {
  readonly #typed = new Set<string>();

  add({ place }: Block, command: string): void {
    this.#typed.add(`${place}: ${command}`);
  }

  /** The commands that nobody has typed, and the exceptions that match no single block. */
  get missing(): readonly string[] {
    const exceptions = Object.keys(NOT_TYPED);
    const blocksWith = (words: string): readonly Block[] =>
      DEMANDED.filter(({ text }) => text.includes(words));
    const excepted = exceptions.flatMap(blocksWith);
    const commands = DEMANDED.filter((block) => !excepted.includes(block)).flatMap(
      ({ place, text }) => commandsOf(text).map((command) => `${place}: ${command}`),
    );
    return [
      ...commands.filter((each) => !this.#typed.has(each) && companiesOf(each) === null),
      ...exceptions.filter((words) => blocksWith(words).length !== 1),
    ];
  }
}

export class Operator {
  /** The kind of the cluster, which decides on the marked commands. */
  readonly features: Set<Feature>;
  readonly #hosts: Hosts;
  readonly #typed: TypedCommands;

  constructor(hosts: Hosts, features: readonly Feature[], typed: TypedCommands) {
    this.#hosts = hosts;
    this.features = new Set(features);
    this.#typed = typed;
  }

  /**
   * The only recipe that contains `words`, without the commands for other kinds of clusters. `where` is a page such as
   * `tls`, or a section such as `tls#Replace the root`.
   */
  recipe(where: string, words = ''): string {
    const [page, heading] = where.split('#');
    const [block, ...others] = DEMANDED.filter(
      ({ place, section, language, text }) =>
        place.startsWith(`docs/${page}.md`) &&
        section === (heading ?? section) &&
        language === 'sh' &&
        text.includes(words),
    );
    if (block === undefined || others.length > 0)
      throw new Error(`${where} must have exactly one recipe with "${words}"`);
    const commands = commandsOf(block.text).filter((each) => appliesTo(this.features, each));
    for (const command of commands) this.#typed.add(block, command);
    return commands.join('\n');
  }

  /** Types a recipe into one shell of a host. Every command must succeed. Returns all that they print. */
  async typeOn(at: number, recipe: string): Promise<string> {
    if (recipe === '') return '';
    const script = commandsOf(recipe).map((command) => `{ ${command}\n} || exit`);
    const { stdout, stderr } = await this.#hosts.run(at, script.join('\n'));
    return stdout + stderr;
  }

  /** Types a recipe on the workstation, and its commands with `# there` on the host `there`. */
  async type(recipe: string, there = WORKSTATION): Promise<string> {
    let printed = '';
    let exported = '';
    for (const command of commandsOf(recipe)) {
      const [at, other] = command.includes('# there') ? [there, WORKSTATION] : [WORKSTATION, there];
      const [, file] = /with a copy of (\S+)$/u.exec(command) ?? [];
      if (file !== undefined)
        copyFileSync(
          this.#hosts.pathOf(other, `/root/${file}`),
          this.#hosts.pathOf(at, `/root/${file}`),
        );
      if (command.startsWith('export ')) exported += `${command}\n`;
      else if (SERVER.test(command)) await this.#serve(exported + command);
      else printed += await this.typeOn(at, exported + (await this.#withFingerprint(command)));
      const [setting] = /export .*# also in your shell's profile/u.exec(command) ?? [];
      if (setting !== undefined)
        appendFileSync(this.#hosts.pathOf(at, '/root/.profile'), `${setting}\n`);
    }
    return printed;
  }

  /** The standard output of a command on the workstation. */
  async ask(command: string): Promise<string> {
    return (await this.#hosts.run(WORKSTATION, command)).stdout.trim();
  }

  /** Presses Ctrl-C in each terminal in which a command still runs. */
  async interrupt(): Promise<void> {
    await this.ask(`for group in $(tac /run/terminals); do kill -INT -- -$group
      while kill -0 -- -$group; do sleep 0.1; done; done; rm /run/terminals`);
  }

  /** Leaves a command running in a terminal of the workstation. */
  async #serve(command: string): Promise<void> {
    await this.ask(`set -m; screen=$(mktemp); (${command}\n) < /dev/null &> $screen &
      echo $! >> /run/terminals
      until grep -qE '${SERVING}' $screen; do kill -0 $! || { cat $screen; exit 1; }; sleep 0.1; done`);
  }

  async #withFingerprint(command: string): Promise<string> {
    if (!command.includes('FINGERPRINT')) return command;
    const { from } = JSON.parse(await this.ask('tangaroa change show --json')) as { from: string };
    return command.replace('FINGERPRINT', from.replace(/^.*\//u, ''));
  }
}
