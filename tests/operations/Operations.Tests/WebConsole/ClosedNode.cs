using Microsoft.Playwright;
using Milena.Client;
using Milena.Host.Configuration;
using Milena.Operations.Modules.Consoles;
using Milena.Support;

namespace Milena.Operations.Tests.WebConsole;

/// <summary>
/// A node whose console requires login. Tests set up their data with its in-process client, which is a super user.
/// </summary>
/// <remarks>
/// The console has two other clusters: "open" without logins, and "closed", which is this node's own listener.
/// </remarks>
public sealed class ClosedNode : IAsyncDisposable
{
    public const string Password = "wonderland";
    public const string Operator = "olga";

    private readonly ServiceNode _node;
    private readonly DirectoryInfo _files;

    private ClosedNode(ServiceNode node, DirectoryInfo files)
    {
        _node = node;
        _files = files;
    }

    public Uri Console => _node.Console;

    public MilenaClient Client => _node.Client;

    /// <summary>
    /// Returns a page URL with embedded credentials, which the browser caches as if the user had typed them.
    /// </summary>
    public string AddressOf(string user, string path) => $"http://{user}:{Password}@{Console.Authority}/{path}";

    /// <summary>
    /// Allows a user to open the console, and grants the operations on topics prefixed with the user's name.
    /// </summary>
    public async Task AllowAsync(string user, params AclOperation[] operations) => (await Client.Admin.CreateAclsAsync(
    [
        new AclRule(AclResourceType.Cluster, "kafka-cluster", $"User:{user}", AclOperation.Describe),
        .. operations.Select(
            operation =>
                new AclRule(AclResourceType.Topic, user, $"User:{user}", operation, Pattern: AclPattern.Prefixed)),
    ])).ThrowIfFailed();

    public async Task<IPage> OpenAsync(ConsoleFixture browser, string user, string path)
    {
        // Load a static file first, so that the browser caches the credentials.
        var page = await browser.OpenAsync(AddressOf(user, "assets/milena.svg"));
        await page.GotoAsync(new Uri(Console, path).AbsoluteUri);
        return page;
    }

    /// <param name="open">The address of a cluster without logins.</param>
    public static async Task<ClosedNode> StartAsync(string open)
    {
        var address = $"127.0.0.1:{FreePorts.One()}";
        var folder = Directory.CreateTempSubdirectory("milena-clusters-");
        string[] files =
            [Path.Combine(folder.FullName, "open.properties"), Path.Combine(folder.FullName, "closed.properties")];
        await File.WriteAllTextAsync(files[0], $"bootstrap.servers={open}\nread.only=true");
        await File.WriteAllTextAsync(
            files[1], $"bootstrap.servers={address}\nsecurity.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN");
        var users = string.Join(
            ' ', "nora vera olga lena tina rita uma tess".Split(' ').Select(user => $"user_{user}=\"{Password}\""));
        var login = $"username=\"{Operator}\" password=\"{Password}\"";
        var node = await ServiceNode.StartAsync(
            [ConsoleModule.Port],
            $"{NodeKeys.Listen}={address}",
            "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT",
            "sasl.enabled.mechanisms=PLAIN",
            "sasl.mechanism.inter.broker.protocol=PLAIN",
            $"milena.console.clusters={string.Join(',', files)}",
            "milena.console.mask.fields=elsewhere:card",
            "milena.http.authentication=basic",
            $"sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required {login} {users};",
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            $"super.users=User:ANONYMOUS;User:{Operator}");
        return new ClosedNode(node, folder);
    }

    public async ValueTask DisposeAsync()
    {
        await _node.DisposeAsync();
        _files.Delete(recursive: true);
    }
}
