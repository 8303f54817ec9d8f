using Microsoft.Playwright;
using Milena.Client;
using Milena.Support;

namespace Milena.Operations.Tests.WebConsole;

/// <summary>A node whose console asks for a login. Anonymous Kafka clients are super users, and prepare the tests.</summary>
/// <remarks>The console has two other clusters: "open" without logins, and "closed", which is this node's own listener with logins.</remarks>
public sealed class ClosedNode : IAsyncDisposable
{
    public const string Password = "wonderland";
    public const string Operator = "olga";

    private readonly NodeProcess _node = new();
    private readonly DirectoryInfo _files = Directory.CreateTempSubdirectory("milena-clusters-");

    public ClosedNode() => Client = MilenaClient.Connect(_node.Address);

    public Uri Console { get; } = new($"http://127.0.0.1:{FreePorts.One()}");

    public MilenaClient Client { get; }

    /// <summary>The address of a page with a login in it, which the browser keeps as if the user had typed it.</summary>
    public string AddressOf(string user, string path) => $"http://{user}:{Password}@{Console.Authority}/{path}";

    /// <summary>Lets a user open the console, with further rights on topics whose names begin with the user's.</summary>
    public async Task AllowAsync(string user, params AclOperation[] operations) => (await Client.Admin.CreateAclsAsync(
    [
        new AclRule(AclResourceType.Cluster, "kafka-cluster", $"User:{user}", AclOperation.Describe),
        .. operations.Select(operation => new AclRule(AclResourceType.Topic, user, $"User:{user}", operation, Pattern: AclPattern.Prefixed)),
    ])).ThrowIfFailed();

    public async Task<IPage> OpenAsync(ConsoleFixture browser, string user, string path)
    {
        var page = await browser.OpenAsync(AddressOf(user, "assets/milena.svg"));
        await page.GotoAsync(new Uri(Console, path).AbsoluteUri);
        return page;
    }

    /// <param name="open">The address of a cluster without logins.</param>
    public Task StartAsync(string open)
    {
        var sasl = $"127.0.0.1:{FreePorts.One()}";
        string[] files = [Path.Combine(_files.FullName, "open.properties"), Path.Combine(_files.FullName, "closed.properties")];
        File.WriteAllText(files[0], $"bootstrap.servers={open}\nread.only=true");
        File.WriteAllText(files[1], $"bootstrap.servers={sasl}\nsecurity.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN");
        var users = string.Join(' ', "nora vera olga lena tina rita".Split(' ').Select(user => $"user_{user}=\"{Password}\""));
        _node.Start(
            "--console-listen", Console.Authority,
            "--set", $"listeners=PLAINTEXT://{_node.Address},SASL_PLAINTEXT://{sasl}",
            "--set", "sasl.enabled.mechanisms=PLAIN",
            "--set", $"milena.console.clusters={string.Join(',', files)}",
            "--set", "milena.console.mask.fields=elsewhere:card",
            "--set", "milena.http.authentication=basic",
            "--set", $"sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required {users};",
            "--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "--set", $"super.users=User:ANONYMOUS;User:{Operator}");
        return ConsoleFixture.WaitForConsoleAsync(_node, Console);
    }

    public async ValueTask DisposeAsync()
    {
        await Client.DisposeAsync();
        _node.Dispose();
        _files.Delete(recursive: true);
    }
}
