namespace Milena.Cli.Completion;

/// <summary>Prints a shell script that enables tab completion of commands, options and resource names.</summary>
internal sealed class CompletionCommand : ICommand
{
    private static readonly Dictionary<string, string> Scripts = new()
    {
        ["bash"] = """
            _milena() {
                local line IFS=$'\n'
                # Bash takes what stands behind a colon or an equals sign for a word of its own.
                local word="${COMP_LINE:0:COMP_POINT}"; word="${word##* }"
                local begun="${word%"${COMP_WORDS[COMP_CWORD]}"}"
                COMPREPLY=()
                for line in $("$1" complete "${COMP_LINE:0:COMP_POINT}" 2>/dev/null); do
                    line="${line%%$'\t'*}"
                    COMPREPLY+=("${line#"$begun"}")
                done
            }
            complete -o default -F _milena milena
            """,
        ["zsh"] = """
            #compdef milena
            _milena() {
                local -a found
                found=("${(@f)$(milena complete "${(j: :)words[1,CURRENT]}" 2>/dev/null)}")
                found=("${(@)found%%$'\t'*}")
                if [[ -n "${found[1]}" ]]; then compadd -- "${found[@]}"; else _files; fi
            }
            # As a file in fpath, this script is itself the function that zsh calls at the first Tab.
            if [[ "${funcstack[1]}" == _milena ]]; then _milena "$@"; else compdef _milena milena; fi
            """,
        ["fish"] = """
            complete -c milena -f -a '(milena complete (commandline -cp | string collect) 2>/dev/null)'
            complete -c milena -l config -r -F
            complete -c milena -l file -s f -r -F
            """,
        ["pwsh"] = """
            Register-ArgumentCompleter -Native -CommandName milena -ScriptBlock {
                param($word, $ast, $cursor)
                $line = $ast.ToString()
                $line = if ($cursor -gt $line.Length) { "$line " } else { $line.Substring(0, $cursor) }
                milena complete $line | ForEach-Object {
                    $name, $text = $_ -split "`t", 2
                    [System.Management.Automation.CompletionResult]::new($name, $name, 'ParameterValue', $(if ($text) { $text } else { $name }))
                }
            }
            """,
    };

    public string Name => "completion";

    public string Summary => "have a shell complete commands, options and names of the cluster";

    public string Help => """
        bash|zsh|fish|pwsh

        Prints a script for the shell. The Debian package installs those for bash, zsh and fish. Otherwise, to have it in each new shell:

          bash  echo 'source <(milena completion bash)' >> ~/.bashrc
          zsh   echo 'source <(milena completion zsh)' >> ~/.zshrc       (behind compinit)
          fish  milena completion fish > ~/.config/fish/completions/milena.fish
          pwsh  Add-Content $PROFILE 'milena completion pwsh | Out-String | Invoke-Expression'
        """;

    public Task<int> RunAsync(IReadOnlyList<string> arguments, Terminal terminal)
    {
        if (arguments is not [var shell] || !Scripts.TryGetValue(shell, out var script))
        {
            throw new CommandException(
                $"Name a shell: {string.Join(", ", Scripts.Keys)}.{Hints.For(string.Concat(arguments), Scripts.Keys)}");
        }

        terminal.Output.WriteLine(script.ReplaceLineEndings("\n"));
        return Task.FromResult(ExitCodes.Success);
    }
}
