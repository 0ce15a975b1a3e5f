/** Types the recipes of the manual into simulated hosts, as a reader does. */
import { appendFileSync, copyFileSync } from 'node:fs';
import { BLOCKS, type Block } from './blocks.ts';
import type { Hosts } from './hosts.ts';

export const WORKSTATION = 7;

const PAGES = /^docs\/(?:tutorial|monitoring|operations|backups|upgrading)\.md/u;
const RECIPES = BLOCKS.filter(({ place, language }) => PAGES.test(place) && language === 'sh');

/** Splits a recipe at the ends of lines that do not continue. */
const commandsOf = (recipe: string): readonly string[] => recipe.trim().split(/(?<![\\|]|&&)\n/u);

export class Operator {
  readonly #hosts: Hosts;
  readonly #used = new Set<Block>();

  constructor(hosts: Hosts) {
    this.#hosts = hosts;
  }

  /** The only recipe of a page that contains `words`. */
  recipe(page: string, words: string): string {
    const [block, ...others] = RECIPES.filter(
      ({ place, text }) => place.includes(page) && text.includes(words),
    );
    if (block === undefined || others.length > 0)
      throw new Error(`${page} must have exactly one recipe with "${words}"`);
    this.#used.add(block);
    return block.text;
  }

  /** The places of the recipes that nobody has asked for. */
  get unusedRecipes(): readonly string[] {
    return RECIPES.filter((block) => !this.#used.has(block)).map(({ place }) => place);
  }

  /** Types a recipe into one shell of a host. Every command must succeed. Returns all that they print. */
  async typeOn(at: number, recipe: string): Promise<string> {
    const script = commandsOf(recipe).map((command) => `{ ${command}\n} || exit`);
    const { stdout, stderr } = await this.#hosts.run(at, script.join('\n'));
    return stdout + stderr;
  }

  /** Types a recipe on the workstation, and its commands with `# there` on the host `there`. */
  async type(recipe: string, there = WORKSTATION): Promise<string> {
    let printed = '';
    for (const command of commandsOf(recipe)) {
      const at = command.includes('# there') ? there : WORKSTATION;
      printed += await this.typeOn(at, await this.#withFingerprint(command));
      const [setting] = /export .*# also in your shell's profile/u.exec(command) ?? [];
      if (setting !== undefined)
        appendFileSync(this.#hosts.pathOf(at, '/root/.profile'), `${setting}\n`);
      const [, request] = /> (\w+\.json)/u.exec(command) ?? [];
      if (request !== undefined && at !== WORKSTATION)
        copyFileSync(
          this.#hosts.pathOf(at, `/root/${request}`),
          this.#hosts.pathOf(WORKSTATION, `/root/${request}`),
        );
    }
    return printed;
  }

  /** The standard output of a command on the workstation. */
  async ask(command: string): Promise<string> {
    return (await this.#hosts.run(WORKSTATION, command)).stdout.trim();
  }

  async #withFingerprint(command: string): Promise<string> {
    if (!command.includes('FINGERPRINT')) return command;
    const { from } = JSON.parse(await this.ask('tangaroa change show --json')) as { from: string };
    return command.replace('FINGERPRINT', from.replace(/^.*\//u, ''));
  }
}
