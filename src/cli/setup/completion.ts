/**
 * Shell completion scripts. On each Tab they pass the typed words to `flotilla __complete`, which prints either
 * `:files` or one candidate per line, followed by a tab and its description.
 */
import { Argument, type Command } from 'commander';
import { print } from '../terminal.ts';
import { completeWords } from './complete-words.ts';

const SCRIPTS = {
  bash: `_flotilla() {
  local line=\${COMP_LINE:0:COMP_POINT} words word rest
  # COMP_WORDS is also cut at ":" and "=", and only what follows those is replaced.
  read -a words <<< "$line"
  [[ $line == *[^\\\\]' ' ]] && words+=('')
  local current=\${words[\${#words[@]}-1]}
  local kept=\${current%"\${current##*[:=]}"}
  COMPREPLY=()
  while IFS=$'\\t' read -r word rest; do
    if [[ $word == :files ]]; then compopt -o default 2>/dev/null; return; fi
    [[ $word == *= ]] && compopt -o nospace 2>/dev/null
    printf -v word %q "\${word#"$kept"}"
    COMPREPLY+=("$word")
  done < <(flotilla __complete -- "\${words[@]:1}" 2>/dev/null)
}
complete -F _flotilla flotilla`,

  zsh: `#compdef flotilla
_flotilla() {
  local -a lines whole open
  lines=(\${(f)"$(flotilla __complete -- "\${(@Q)words[2,CURRENT]}" 2>/dev/null)"})
  if [[ $lines[1] == :files ]]; then compset -P '--*='; _files; return; fi
  lines=(\${\${lines//:/\\\\:}//$'\\t'/:})
  whole=(\${lines:#*=})
  open=(\${(M)lines:#*=})
  _describe flotilla whole -- open -S ''
}
if [[ $funcstack[1] == _flotilla ]]; then _flotilla; else compdef _flotilla flotilla; fi`,

  fish: `function __flotilla_complete
  set -l current (commandline -ct)
  set -l lines (flotilla __complete -- (commandline -opc)[2..] "$current" 2>/dev/null)
  if test "$lines[1]" = :files
    __fish_complete_path "$current"
  else
    string join -- \\n $lines
  end
end
complete -c flotilla -f -a '(__flotilla_complete)'`,
};

const INSTALLATION = `
  bash, in ~/.bashrc:                  eval "$(flotilla completion bash)"
  zsh, in ~/.zshrc after compinit:     eval "$(flotilla completion zsh)"
  fish, in ~/.config/fish/config.fish: flotilla completion fish | source`;

export function addCompletionCommands(program: Command): void {
  program
    .command('completion')
    .description('print a shell completion script')
    .addArgument(new Argument('<SHELL>').choices(Object.keys(SCRIPTS)))
    .addHelpText('after', INSTALLATION)
    .action((shell: keyof typeof SCRIPTS) => print(SCRIPTS[shell]));
  program
    .command('__complete', { hidden: true })
    .argument('<WORD...>')
    .action(async (words: string[]) => {
      const candidates = await completeWords(program, words);
      if (candidates === 'files') return print(':files');
      for (const { word, description } of candidates) print(description ? `${word}\t${description}` : word);
    });
}
