using Milena.Conformance.Tests;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>A shell in an empty folder beside a node. Blocks of a page run in it, with the node's free ports in place of the default ones.</summary>
internal sealed class ReaderOfGuide : IDisposable
{
    private readonly string _registry = $"127.0.0.1:{FreePorts.One()}";
    private readonly string _rest = $"127.0.0.1:{FreePorts.One()}";
    private readonly string _connect = $"127.0.0.1:{FreePorts.One()}";
    private readonly DirectoryInfo _folder;

    public ReaderOfGuide()
    {
        Clients.Need("bash", "the page's lines are bash");
        Node = new NodeProcess().Start("--registry-listen", _registry, "--rest-listen", _rest, "--connect-listen", _connect);
        _folder = Directory.CreateTempSubdirectory("milena-guide-");
    }

    public NodeProcess Node { get; }

    /// <returns>What the block printed. A command that fails ends the test.</returns>
    public string Run(CodeBlock block)
    {
        var commands = block.Text.Replace(Page.Address, Node.Address, StringComparison.Ordinal)
            .Replace("127.0.0.1:8082", _rest, StringComparison.Ordinal).Replace("127.0.0.1:8083", _connect, StringComparison.Ordinal);
        // No variable names the registry, so the commands that ask one get it as an option.
        var script = $$"""
            cd '{{_folder.FullName}}'
            export MILENA_SERVER={{Node.Address}}
            milena() {
              case $1 in produce|consume|schema) set -- "$@" --registry http://{{_registry}};; esac
              '{{NodeProcess.Program}}' "$@"
            }
            {{commands}}
            """;
        return Clients.Run("bash", null, ["-e", "-o", "pipefail", "-c", script.ReplaceLineEndings("\n")]);
    }

    public void Dispose()
    {
        Node.Dispose();
        _folder.Delete(recursive: true);
    }
}
