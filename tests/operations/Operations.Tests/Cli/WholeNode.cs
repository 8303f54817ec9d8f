using Milena.Cli;
using Milena.Connect.Modules;
using Milena.Data.Modules;
using Milena.Sql.Modules;
using Milena.Support;

namespace Milena.Operations.Tests.Cli;

/// <summary>
/// A node with an authorizer, a registry, connectors, SQL and metrics, and a folder for the tests' files.
/// </summary>
public sealed class WholeNode : IAsyncLifetime
{
    /// <summary>The name and password of a super user of the services.</summary>
    public const string Login = "root:open-sesame";

    private ServiceNode _node = null!;

    public string Folder { get; } = Directory.CreateTempSubdirectory("milena-resources-").FullName;

    public string Server => _node.Address;

    public string Metrics => AddLogin(_node.Health);

    public string Worker => AddLogin(_node.Connect);

    public string Sql => AddLogin(_node.Sql);

    /// <summary>An address at which nothing listens.</summary>
    public string UnusedAddress { get; } = $"127.0.0.1:{FreePorts.One()}";

    /// <summary>The options that name the brokers and all services.</summary>
    public string[] Options =>
        ["--server", Server, "--registry", AddLogin(_node.Registry), "--worker", Worker, "--sql", Sql];

    public Task<Run> RunAsync(params string[] arguments) => Run.OfAsync([.. arguments, .. Options]);

    /// <returns>The file's path.</returns>
    public string Write(string text, string? name = null)
    {
        var path = Path.Combine(Folder, name ?? $"{Guid.NewGuid():N}.yaml");
        File.WriteAllText(path, text);
        return path;
    }

    public async Task InitializeAsync() => _node = await ServiceNode.StartAsync(
        [RegistryModule.Port, ConnectModule.Port, SqlModule.Port],
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "allow.everyone.if.no.acl.found=true",
        "sasl.jaas.config=PlainLoginModule required user_root=open-sesame;",
        $"milena.connect.files.folders={Path.GetTempPath()}",
        "super.users=User:ANONYMOUS;User:root");

    public async Task DisposeAsync()
    {
        await _node.DisposeAsync();
        Directory.Delete(Folder, recursive: true);
    }

    private static string AddLogin(Uri service) => $"http://{Login}@{service.Authority}";
}

[CollectionDefinition(nameof(WholeNode))]
public sealed class SharedWholeNode : ICollectionFixture<WholeNode>;
