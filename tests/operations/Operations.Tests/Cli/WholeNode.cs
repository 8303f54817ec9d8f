using Milena.Cli;
using Milena.Commands;
using Milena.Support;

namespace Milena.Operations.Tests.Cli;

/// <summary>A node that runs as a program, with an authorizer, a registry, connectors, SQL and metrics, and a folder for the tests' files.</summary>
public sealed class WholeNode : IAsyncLifetime, IDisposable
{
    private readonly NodeProcess _node = new();
    private readonly int _port = FreePorts.InARow(5);

    public WholeNode() => _node.Start(
        "--registry-listen", Address(0), "--connect-listen", Address(1), "--sql-listen", Address(2), "--metrics-listen", Address(3),
        "--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "--set", "allow.everyone.if.no.acl.found=true",
        "--set", "super.users=User:ANONYMOUS;User:root",
        "--set", "offsets.topic.num.partitions=1",
        "--set", "group.initial.rebalance.delay.ms=0",
        "--set", "ksql.server.command.response.timeout.ms=60000");

    public string Folder { get; } = Directory.CreateTempSubdirectory("milena-resources-").FullName;

    public string Server => _node.Address;

    public string Metrics => $"http://{Address(3)}";

    /// <summary>An address at which nothing listens.</summary>
    public string Nowhere => Address(4);

    /// <summary>The options that name the brokers and all services.</summary>
    public string[] Options =>
        ["--server", Server, "--registry", $"http://{Address(0)}", "--worker", $"http://{Address(1)}", "--sql", $"http://{Address(2)}"];

    public Task<Run> RunAsync(params string[] arguments) => Run.OfAsync([.. arguments, .. Options]);

    /// <returns>The file's path.</returns>
    public string Write(string text, string? name = null)
    {
        var path = Path.Combine(Folder, name ?? $"{Guid.NewGuid():N}.yaml");
        File.WriteAllText(path, text);
        return path;
    }

    /// <summary>Waits until all services answer.</summary>
    public Task InitializeAsync() => Wait.UntilAsync(async () => (await RunAsync("export")).ExitCode == ExitCodes.Success, () => _node.Output);

    public Task DisposeAsync() => Task.CompletedTask;

    public void Dispose()
    {
        _node.Dispose();
        Directory.Delete(Folder, recursive: true);
    }

    private string Address(int service) => $"127.0.0.1:{_port + service}";
}

[CollectionDefinition(nameof(WholeNode))]
public sealed class SharedWholeNode : ICollectionFixture<WholeNode>;
