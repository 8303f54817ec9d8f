using Milena.Compatibility.Tests.Conformance;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>
/// Simulates a user who follows a guide. Starts a node and runs the guide's code blocks in a shell in an empty folder,
/// replacing the default ports with the node's actual ports.
/// </summary>
internal sealed class ReaderOfGuide : IDisposable
{
    private readonly string _registry = $"127.0.0.1:{FreePorts.One()}";
    private readonly string _rest = $"127.0.0.1:{FreePorts.One()}";
    private readonly string _connect = $"127.0.0.1:{FreePorts.One()}";
    private readonly string _sql = $"127.0.0.1:{FreePorts.One()}";
    private readonly GuideShell _shell;

    /// <param name="start">
    /// A block whose last command starts the node, or null for <c>milena start</c>. Options for free ports and a
    /// private data folder are appended.
    /// </param>
    /// <param name="services">The services to enable: <c>registry</c>, <c>rest</c>, <c>connect</c>, <c>sql</c>.</param>
    public ReaderOfGuide(CodeBlock? start = null, params string[] services)
        : this(NodeProcess.Program, start, services)
    {
    }

    /// <param name="program">The <c>milena</c> executable for the node and the commands.</param>
    public ReaderOfGuide(string program, CodeBlock? start, string[] services)
    {
        Clients.Require("bash", "the page's lines are bash");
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
        // The services' addresses have no environment variable, so a wrapper passes them as options.
        _shell = new GuideShell($$"""
            export MILENA_SERVER={{Node.Address}}
            {{Clients.KcatFunction}}
            milena() {
              case $1 in produce|consume|key|schema) set -- "$@" --registry http://{{_registry}};; sql) set -- "$@" --server http://{{_sql}};; esac
              case "$*" in
                'connect preview '*|*' --worker '*) ;;
                'connect '*) set -- "$@" --worker http://{{_connect}};;
              esac
              '{{program}}' "$@"
            }
            """);
    }

    public NodeProcess Node { get; }

    /// <summary>
    /// The options by which <c>milena plan</c>, <c>apply</c> and <c>export</c> find the node's services.
    /// </summary>
    public string ServiceOptions => $"--registry http://{_registry} --worker http://{_connect} --sql http://{_sql}";

    public string SqlAddress => _sql;

    /// <inheritdoc cref="GuideShell.Run"/>
    public string Run(CodeBlock block) => _shell.Run(UseOwnAddresses(block));

    /// <inheritdoc cref="GuideShell.Run"/>
    public string Run(string commands) => Run(new CodeBlock("bash", commands));

    /// <inheritdoc cref="GuideShell.RunUntil"/>
    public void RunUntil(CodeBlock block, string pattern, int exitCode = 0) =>
        _shell.RunUntil(UseOwnAddresses(block), pattern, exitCode);

    public void Dispose()
    {
        Node.Dispose();
        _shell.Dispose();
    }

    private CodeBlock UseOwnAddresses(CodeBlock block)
    {
        // The manual shows what the native program prints. An emulator adds messages of its own.
        var isEmulated = Node.Executable != NodeProcess.Program;
        return (isEmulated ? block with { Output = null } : block)
            .WithEverywhere(Page.Address, Node.Address)
            .WithEverywhere("127.0.0.1:8081", _registry)
            .WithEverywhere("127.0.0.1:8082", _rest)
            .WithEverywhere("127.0.0.1:8083", _connect);
    }
}
