using Milena.Compatibility.Tests.Conformance;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>
/// A shell in an empty folder beside a node. Blocks of a page run in it, with the node's free ports in place of the
/// default ones.
/// </summary>
internal sealed class ReaderOfGuide : IDisposable
{
    private readonly string _registry = $"127.0.0.1:{FreePorts.One()}";
    private readonly string _rest = $"127.0.0.1:{FreePorts.One()}";
    private readonly string _connect = $"127.0.0.1:{FreePorts.One()}";
    private readonly string _sql = $"127.0.0.1:{FreePorts.One()}";
    private readonly DirectoryInfo _folder;

    /// <param name="start">
    /// A block that ends by starting a node, which then gets free ports and data of its own. Null for a plain node.
    /// </param>
    /// <param name="services">Those that it serves: <c>registry</c>, <c>rest</c>, <c>connect</c> or <c>sql</c>.</param>
    public ReaderOfGuide(CodeBlock? start = null, params string[] services)
        : this(NodeProcess.Program, start, services)
    {
    }

    /// <param name="program">Runs the node and the commands.</param>
    public ReaderOfGuide(string program, CodeBlock? start, string[] services)
    {
        Clients.Need("bash", "the page's lines are bash");
        // The script's arguments are the program, the word start, and the test's options.
        var script = $$"""
            own=("${@:2}")
            milena() { exec "$0" "$@" "${own[@]}"; }
            {{start?.Text ?? "milena start"}}
            """;
        var addresses = new Dictionary<string, string>
        {
            ["registry"] = _registry,
            ["rest"] = _rest,
            ["connect"] = _connect,
            ["sql"] = _sql,
        };
        Node = new NodeProcess
        {
            Executable = program,
            Launcher = ["bash", "-e", "-c", script.ReplaceLineEndings("\n")],
        }
            .Start(
            [
                .. NodeProcess.SmallCoordinators,
                .. services.SelectMany(service => new[] { $"--{service}-listen", addresses[service] }),
            ]);
        _folder = Directory.CreateTempSubdirectory("milena-guide-");
    }

    public NodeProcess Node { get; }

    /// <summary>
    /// The options by which <c>milena plan</c>, <c>apply</c> and <c>export</c> find the node's services.
    /// </summary>
    public string ServiceOptions => $"--registry http://{_registry} --worker http://{_connect} --sql http://{_sql}";

    public string SqlAddress => _sql;

    /// <returns>What the block printed. A command that fails ends the test.</returns>
    public string Run(CodeBlock block)
    {
        var commands = block.Text.Replace(Page.Address, Node.Address, StringComparison.Ordinal)
            .Replace("127.0.0.1:8081", _registry, StringComparison.Ordinal)
            .Replace("127.0.0.1:8082", _rest, StringComparison.Ordinal)
            .Replace("127.0.0.1:8083", _connect, StringComparison.Ordinal);
        // No variable names the registry or the SQL server, so the commands that ask one get it as an option.
        var script = $$"""
            cd '{{_folder.FullName}}'
            export MILENA_SERVER={{Node.Address}}
            {{Clients.KcatFunction}}
            milena() {
              case $1 in produce|consume|key|schema) set -- "$@" --registry http://{{_registry}};; sql) set -- "$@" --server http://{{_sql}};; esac
              '{{Node.Executable}}' "$@"
            }
            {{commands}}
            """;
        return Clients.Run("bash", null, ["-e", "-o", "pipefail", "-c", script.ReplaceLineEndings("\n")]);
    }

    /// <inheritdoc cref="Run(CodeBlock)"/>
    public string Run(string commands) => Run(new CodeBlock("bash", commands));

    public void Dispose()
    {
        Node.Dispose();
        _folder.Delete(recursive: true);
    }
}
