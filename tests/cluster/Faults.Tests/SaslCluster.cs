using System.Net;
using System.Net.Http.Headers;
using System.Net.Http.Json;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Confluent.Kafka;
using Milena.Support;

namespace Milena.Faults.Tests;

/// <summary>Three node processes with Connect, which only Kafka's settings secure: SASL_SSL and ACLs.</summary>
internal sealed class SaslCluster : IDisposable
{
    public const string Admin = "admin";

    private const string Password = "password";

    private readonly TestCertificates _certificates = new();
    private readonly HttpClient _http;

    /// <param name="onLine">Takes each line that a node logs, with its id.</param>
    public SaslCluster(string program, Action<int, string> onLine)
    {
        Nodes = [.. Enumerable.Range(1, 3).Select(id => new Node(id, CreateProcess(id)))];
        PasswordFile = _certificates.Write("password", Password);
        Settings =
        [
            $"ssl.keystore.location={_certificates.IssueFile("node.pem", "CN=node")}",
            $"ssl.truststore.location={_certificates.Authority}",
            "sasl.enabled.mechanisms=SCRAM-SHA-512,PLAIN",
            "security.inter.broker.protocol=SASL_SSL",
            "sasl.mechanism.inter.broker.protocol=PLAIN",
            "listener.name.sasl_ssl.plain.sasl.jaas.config=PlainLoginModule required username=node password=of-nodes;",
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            $"super.users=User:{Admin};User:node;Service:connect",
            $"milena.add-scram=SCRAM-SHA-512=[name={Admin},password={Password}]",
            "default.replication.factor=3",
            "min.insync.replicas=2",

            // On a busy machine, a new node's first TLS handshakes take longer than the default second.
            "controller.quorum.request.timeout.ms=5000",
        ];
        var trust = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            CustomTrustStore = { X509CertificateLoader.LoadCertificateFromFile(_certificates.Authority) },
        };
        var handler = new SocketsHttpHandler { UseProxy = false, SslOptions = { CertificateChainPolicy = trust } };
        _http = new HttpClient(handler)
        {
            Timeout = Wait.Timeout,
            DefaultRequestHeaders = { ConnectionClose = true },
        };

        NodeProcess CreateProcess(int id) => new() { Executable = program, OnLine = line => onLine(id, line) };
    }

    public IReadOnlyList<Node> Nodes { get; }

    /// <summary>The settings of each node's next start, as <c>KEY=VALUE</c>.</summary>
    public List<string> Settings { get; }

    /// <summary>The file with the password that all users have.</summary>
    public string PasswordFile { get; }

    public string Bootstrap => string.Join(',', Nodes.Select(node => node.Process.Address));

    public ClientConfig CreateLogin(string user) => new()
    {
        SecurityProtocol = SecurityProtocol.SaslSsl,
        SslCaLocation = _certificates.Authority,
        SaslMechanism = SaslMechanism.ScramSha512,
        SaslUsername = user,
        SaslPassword = Password,
    };

    public Task StartAsync() => Task.WhenAll(Nodes.Select(StartAsync));

    /// <summary>Restarts a node as the upgrade guide's loop does.</summary>
    public async Task RestartAsync(Node node, string program)
    {
        await WaitForProbeAsync(node, "safe-to-restart");
        Assert.Equal(0, node.Process.Stop());
        node.Process.Executable = program;
        await StartAsync(node);
    }

    /// <summary>Runs a command of the first node's program as the administrator. Each space ends a word.</summary>
    public ProgramResult Run(string command)
    {
        var settings = _certificates.Write("client.properties", $"""
            bootstrap.servers={Bootstrap}
            security.protocol=SASL_SSL
            ssl.truststore.type=PEM
            ssl.truststore.location={_certificates.Authority}
            sasl.mechanism=SCRAM-SHA-512
            sasl.jaas.config=ScramLoginModule required username="{Admin}" password="{Password}";
            """);
        return ExternalProgram.Run(Nodes[0].Process.Executable, [.. command.Split(' '), "--config", settings]);
    }

    /// <param name="user">Null for a request without a login.</param>
    /// <param name="body">Sent as JSON with PUT; null for a GET.</param>
    public async Task<(HttpStatusCode Status, string Body)> RequestAsync(string? user, string url, object? body = null)
    {
        using var request = new HttpRequestMessage(body is null ? HttpMethod.Get : HttpMethod.Put, url);
        if (user is not null)
        {
            var login = Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:{Password}"));
            request.Headers.Authorization = new AuthenticationHeaderValue("Basic", login);
        }

        request.Content = body is null ? null : JsonContent.Create(body);
        using var response = await _http.SendAsync(request);
        return (response.StatusCode, await response.Content.ReadAsStringAsync());
    }

    /// <summary>Repeats a request while its service starts or moves.</summary>
    /// <inheritdoc cref="RequestAsync"/>
    public Task<(HttpStatusCode Status, string Body)> UntilServedAsync(string? user, string url, object? body = null) =>
        Wait.UntilAsync(
            () => RequestAsync(user, url, body),
            response => response.Status is HttpStatusCode.OK or HttpStatusCode.Created,
            response => $"{url}: {response}");

    public void Dispose()
    {
        foreach (var node in Nodes)
        {
            node.Process.Dispose();
        }

        _http.Dispose();
        _certificates.Dispose();
    }

    private async Task StartAsync(Node node)
    {
        string[] arguments =
        [
            "--node-id", $"{node.Id}",
            "--roles", "broker,connect",
            "--cluster-listen", $"127.0.0.1:{node.AkkaPort}",
            "--join", string.Join(',', Nodes.Select(peer => $"127.0.0.1:{peer.AkkaPort}")),
            "--metrics-listen", node.MetricsAddress,
            "--connect-listen", node.ConnectAddress,
            "--set", $"listeners=SASL_SSL://{node.Process.Address}",
            .. NodeProcess.SmallCoordinators,
            .. Settings.Select(setting => $"--set={setting}"),
        ];
        await Task.Run(() => node.Process.Start(arguments));
        await WaitForProbeAsync(node, "ready");
    }

    private async Task WaitForProbeAsync(Node node, string probe) =>
        await UntilServedAsync(user: null, $"http://{node.MetricsAddress}/health/{probe}");

    /// <summary>A node, with the addresses that it keeps.</summary>
    internal sealed record Node(int Id, NodeProcess Process)
    {
        public int AkkaPort { get; } = FreePorts.InARow(2);

        public int QuorumPort => AkkaPort + 1;

        public string MetricsAddress { get; } = $"127.0.0.1:{FreePorts.One()}";

        public string ConnectAddress { get; } = $"127.0.0.1:{FreePorts.One()}";
    }
}
