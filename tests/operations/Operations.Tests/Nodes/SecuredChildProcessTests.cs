using System.Diagnostics;
using System.Net;
using System.Net.Http.Headers;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.RegularExpressions;
using Milena.Support;

namespace Milena.Operations.Tests.Nodes;

/// <summary>Runs the three nodes of <c>milena secure init</c>, the first with a child process.</summary>
[Trait("Set", "Full")]
public sealed class SecuredChildProcessTests : IDisposable
{
    private const int NodeCount = 3;
    private const string AdaPassword = "ada-password";

    private readonly string _folder = Directory.CreateTempSubdirectory("milena-secured-child-").FullName;
    private readonly List<NodeProcess> _nodes = [];
    private readonly int _firstPort = FreePorts.InARow(NodeCount);
    private readonly int _firstClusterPort = FreePorts.InARow(2 * NodeCount);
    private readonly int _restPort = FreePorts.One();
    private readonly int _connectPort = FreePorts.One();

    private string[] AsAdmin => ["--server", $"127.0.0.1:{_firstPort}", "--config", "client.properties"];

    public void Dispose()
    {
        _nodes.ForEach(node => node.Dispose());
        Directory.Delete(_folder, recursive: true);
    }

    [SkippableFact]
    public async Task The_child_knows_the_users_and_acts_with_their_permissions_at_every_broker()
    {
        Skip.IfNot(TestProfile.IsNightly, "Starts a cluster: nightly.");
        (await RunAsync(["secure", "init", _folder])).EnsureSuccess();
        await Task.WhenAll(Enumerable.Range(1, NodeCount).Select(StartAsync));
        await SucceedAsync(["topic", "create", "orders", "--if-not-exists", "--partitions", "3", .. AsAdmin]);
        await File.WriteAllTextAsync(Path.Combine(_folder, "ada.txt"), AdaPassword);
        await SucceedAsync(["user", "set", "ada", "--password-file", "ada.txt", .. AsAdmin]);
        using var http = CreateHttpClient();

        // The user and the ACL are newer than the child.
        await Wait.UntilAsync(() => ProduceAsync(http, AdaPassword), result => result == "Forbidden");
        Assert.Equal("Unauthorized", await ProduceAsync(http, "guessed"));
        await SucceedAsync(["acl", "allow", "ada", "produce", "--topic", "orders", .. AsAdmin]);
        await Wait.UntilAsync(() => ProduceAsync(http, AdaPassword), result => result == "3 offsets");

        // The broker's process asks the worker for its connectors, also after the secret has changed.
        await SucceedAsync(
        [
            "connect", "apply", "copy", "--set", "connector.class=FileStreamSink", "--set", "topics=orders",
            "--set", $"file={Path.Combine(_folder, "missing", "copy")}",
            "--worker", $"https://127.0.0.1:{_connectPort}", "--config", "client.properties",
        ]);
        _nodes[0].ReplaceChild();
        await Wait.UntilAsync(
            () => RunAsync(["doctor", .. AsAdmin]),
            result => result.Text.Contains("The connector copy has failed", StringComparison.Ordinal));
        Assert.Equal("3 offsets", await ProduceAsync(http, AdaPassword));
    }

    /// <summary>Writes to all partitions, whose leaders are the three brokers.</summary>
    /// <returns>The number of offsets in the response, or else its status.</returns>
    private async Task<string> ProduceAsync(HttpClient http, string password)
    {
        var records = Enumerable.Range(0, NodeCount).Select(number => $$"""{"partition":{{number}},"value":1}""");
        using var request = new HttpRequestMessage(HttpMethod.Post, $"https://127.0.0.1:{_restPort}/topics/orders");
        request.Content = new StringContent(
            $$"""{"records":[{{string.Join(',', records)}}]}""",
            new MediaTypeHeaderValue("application/vnd.kafka.json.v2+json"));
        request.Headers.Authorization =
            new AuthenticationHeaderValue("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"ada:{password}")));
        using var response = await http.SendAsync(request);
        if (response.StatusCode != HttpStatusCode.OK)
        {
            return $"{response.StatusCode}";
        }

        return $"{Regex.Count(await response.Content.ReadAsStringAsync(), @"""offset"":\d")} offsets";
    }

    private HttpClient CreateHttpClient() => new(new SocketsHttpHandler
    {
        SslOptions =
        {
            CertificateChainPolicy = new X509ChainPolicy
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                RevocationMode = X509RevocationMode.NoCheck,
                CustomTrustStore = { X509CertificateLoader.LoadCertificateFromFile(Path.Combine(_folder, "ca.pem")) },
            },
        },
    });

    private Task<NodeProcess> StartAsync(int number)
    {
        var clusterAddresses = Enumerable.Range(0, NodeCount)
            .Select(index => $"127.0.0.1:{_firstClusterPort + (2 * index)}")
            .ToList();
        var node = new NodeProcess(_folder) { WorkingDirectory = _folder };
        node.Variables["KAFKA_LISTENERS"] = $"CLIENTS://127.0.0.1:{_firstPort + number - 1}";
        node.Variables["MILENA_CLUSTER_LISTEN"] = clusterAddresses[number - 1];
        node.Variables["MILENA_JOIN"] = string.Join(',', clusterAddresses);
        node.Variables["MILENA_METRICS_LISTEN"] = "none";
        // A long timeout keeps a stalled test machine from fencing a broker.
        node.Variables["KAFKA_BROKER_SESSION_TIMEOUT_MS"] = "120000";
        node.Variables[NodeChildren.Variable] = "true";
        if (number == 1)
        {
            node.Variables["MILENA_REST_LISTEN"] = $"127.0.0.1:{_restPort}";
            node.Variables["MILENA_CONNECT_LISTEN"] = $"127.0.0.1:{_connectPort}";
            node.Variables["MILENA_CONNECT_FILES_FOLDERS"] = _folder;
        }

        _nodes.Add(node);
        string[] command =
            [NodeProcess.Program, "start", "--config", $"node-{number}.properties", .. NodeProcess.SmallCoordinators];
        return Task.Run(() => node.StartCommand(command));
    }

    /// <summary>Retries a command, because services start and leaders are elected meanwhile.</summary>
    private async Task SucceedAsync(string[] arguments) =>
        await Wait.UntilAsync(() => RunAsync(arguments), result => result.ExitCode == 0);

    private Task<ProgramResult> RunAsync(string[] arguments) =>
        ExternalProgram.RunAsync(new ProcessStartInfo(NodeProcess.Program, arguments) { WorkingDirectory = _folder });
}
