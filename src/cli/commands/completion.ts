/**
 * `tangaroa completion bash|zsh|fish`. The generated scripts are static: completing a word does not run this program.
 */
import { Argument, type Command, type Option } from 'commander';
import type { CliContext, CliCommand } from '../command.ts';

const EXAMPLES = `
Examples:
  $ source <(tangaroa completion bash)      # this shell; in ~/.bashrc: every one
  $ source <(tangaroa completion zsh)
  $ tangaroa completion fish > ~/.config/fish/completions/tangaroa.fish
`;

interface Entry {
  /** The words of the command: `['keys', 'generate']`; empty for the program itself. */
  readonly path: readonly string[];
  /** The command's last word, and its aliases. */
  readonly names: readonly string[];
  readonly options: readonly Option[];
  /** Words that may follow, with descriptions: subcommands, or the choices of the first argument. */
  readonly words: readonly (readonly [word: string, description: string])[];
}

function flattenCommands(command: Command, path: readonly string[] = []): readonly Entry[] {
  const { commands, registeredArguments } = command;
  const words = [
    ...commands.map((child) => [child.name(), child.summary() || child.description()] as const),
    ...(registeredArguments[0]?.argChoices ?? []).map((word) => [word, ''] as const),
  ];
  const names = [command.name(), ...command.aliases()];
  const options = command.createHelp().visibleOptions(command);
  const below = commands.flatMap((child) => flattenCommands(child, [...path, child.name()]));
  return [{ path, names, options, words }, ...below];
}

function flagNames({ long, short }: Option): readonly string[] {
  return [long, short].filter((name) => typeof name === 'string');
}

/**
 * The completion for an option's value: nothing if it takes no value, its choices if it has any, otherwise file names.
 */
function valueOf(option: Option, file: string, words: (choices: string) => string): string {
  if (option.isBoolean()) return '';
  return option.argChoices === undefined ? file : words(option.argChoices.join(' '));
}

function quote(text: string): string {
  return `'${text.replaceAll("'", `'\\''`)}'`;
}

function aliasCases(entries: readonly Entry[]): string {
  const commands = entries.filter(({ path }) => path.length > 0);
  const cases = commands.map(({ path, names }) => {
    const patterns = names.map((name) => quote([...path.slice(0, -1), name].join(' ')));
    return `      ${patterns.join('|')}) command=${quote(path.join(' '))} ;;`;
  });
  return cases.join('\n');
}

function bashCase({ path, words, options }: Entry): string {
  const wordList = quote(words.map(([word]) => word).join(' '));
  return `    ${quote(path.join(' '))}) words=${wordList}; flags=${quote(options.flatMap(flagNames).join(' '))} ;;`;
}

function bashValueCases(entries: readonly Entry[]): string {
  const cases = entries.flatMap(({ path, options }) =>
    options.flatMap((option) => {
      const choices = (words: string): string =>
        `COMPREPLY=($(compgen -W ${quote(words)} -- "$current"))`;
      const reply = valueOf(option, '_tangaroa_files "$current"', choices);
      const patterns = flagNames(option).map((flag) => quote(`${path.join(' ')} ${flag}`));
      return reply === '' ? [] : [`    ${patterns.join('|')}) ${reply}; return ;;`];
    }),
  );
  return cases.join('\n');
}

function bash(entries: readonly Entry[]): string {
  return `# bash completion for tangaroa: source <(tangaroa completion bash)
_tangaroa_files() {
  local name
  COMPREPLY=()
  while IFS= read -r name; do COMPREPLY+=("$name"); done < <(compgen -f -- "$1")
}
_tangaroa() {
  local current=\${COMP_WORDS[COMP_CWORD]} previous=\${COMP_WORDS[COMP_CWORD-1]}
  local command='' word words='' flags='' i
  for ((i = 1; i < COMP_CWORD; i++)); do
    word=\${COMP_WORDS[i]}
    case "\${command:+$command }$word" in
${aliasCases(entries)}
    esac
  done
  case "$command $previous" in
${bashValueCases(entries)}
  esac
  case "$command" in
${entries.map(bashCase).join('\n')}
  esac
  if [[ $current == -* ]]; then COMPREPLY=($(compgen -W "$flags" -- "$current"))
  elif [[ -n $words ]]; then COMPREPLY=($(compgen -W "$words" -- "$current"))
  else _tangaroa_files "$current"; fi
}
complete -o filenames -F _tangaroa tangaroa
`;
}

function zshOption(option: Option): readonly string[] {
  const text = option.description.replaceAll(/[[\]:\\]/gu, '\\$&');
  const value = valueOf(option, ':value:_files', (words) => `:value:(${words})`);
  return flagNames(option).map((name) => quote(`${name}[${text}]${value}`));
}

function zshCase({ path, words, options }: Entry): string {
  const described = words.map(([word, text]) => quote(`${word}:${text.replaceAll(':', '\\:')}`));
  const flags = options.flatMap(zshOption);
  return `    ${quote(path.join(' '))}) entries=(${described.join(' ')}); flags=(${flags.join(' ')}) ;;`;
}

function zsh(entries: readonly Entry[]): string {
  return `#compdef tangaroa
# zsh completion for tangaroa: source <(tangaroa completion zsh)
_tangaroa() {
  local command='' word
  local -a entries flags
  for word in \${words[2,CURRENT-1]}; do
    case "\${command:+$command }$word" in
${aliasCases(entries)}
    esac
  done
  case "$command" in
${entries.map(zshCase).join('\n')}
  esac
  if [[ $words[CURRENT] == -* || $words[CURRENT-1] == -* ]]; then
    _arguments -S $flags '*:file:_files'
  elif (( $#entries )); then _describe command entries
  else _files; fi
}
compdef _tangaroa tangaroa
`;
}

function fishCondition({ path, names, words }: Entry): string {
  const [first, second] = path;
  if (first === undefined) return '__fish_use_subcommand';
  const seen = '__fish_seen_subcommand_from';
  if (second !== undefined) return `${seen} ${first}; and ${seen} ${second}`;
  const below = words.map(([word]) => word).join(' ');
  return `${seen} ${names.join(' ')}${below === '' ? '' : `; and not ${seen} ${below}`}`;
}

function fishLines(entry: Entry): readonly string[] {
  const head = `complete -c tangaroa -n ${quote(fishCondition(entry))}`;
  const words = entry.words.map(([word, text]) => `${head} -f -a ${quote(word)} -d ${quote(text)}`);
  const options = entry.options.map((option) => {
    const short = option.short === undefined ? '' : ` -s ${option.short.slice(1)}`;
    const value = valueOf(option, ' -r', (choices) => ` -x -a ${quote(choices)}`);
    return `${head} -l ${option.name()}${short}${value} -d ${quote(option.description)}`;
  });
  return [...words, ...options];
}

function fish(entries: readonly Entry[]): string {
  return `# fish completion for tangaroa: tangaroa completion fish | source
${entries.flatMap(fishLines).join('\n')}
`;
}

const SHELLS = { bash, zsh, fish } as const;

export function registerCliCommands(program: CliCommand): void {
  program
    .command('completion')
    .summary("print a shell's completion script")
    .description('Prints a script that lets a shell complete commands, flags and their values.')
    .addArgument(new Argument('<shell>', 'the shell').choices(Object.keys(SHELLS)))
    .addHelpText('after', EXAMPLES)
    .run(({ out }: CliContext, shell: keyof typeof SHELLS) =>
      out.write(SHELLS[shell](flattenCommands(program))),
    );
}
