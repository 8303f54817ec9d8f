using System.Net;
using System.Net.Http.Headers;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Client;
using Milena.Host;
using Milena.Host.Configuration;
using Milena.Host.Modules;
using Milena.Node;
using Milena.Support;
using Milena.Wire;

namespace Milena.MultiNode.Tests.Access;

/// <summary>
/// A secured node process, and a node without a broker in this process. Both have all services.
/// The topic <c>secret</c> has a record, a schema, a stream and a connector.
/// </summary>
public sealed class SecuredNodes : IAsyncLifetime, IDisposable
{
    public const string Secret = "secret";

    /// <summary>A user without ACLs.</summary>
    public const string Nobody = "nobody";

    /// <summary>A user who may do everything with all topics.</summary>
    public const string Wildcard = "wildcard";

    /// <summary>A user who may do everything.</summary>
    public const string Operator = "operator";

    public const string Password = "password";

    private readonly string _folder = Directory.CreateTempSubdirectory("milena-secured-").FullName;
    private readonly Dictionary<string, int> _ports = ServicePorts.ToDictionary(port => port.Key, _ => FreePorts.One());
    private readonly int _metricsPort = FreePorts.One();
    private HttpClient? _http;
    private NodeProcess? _servicesProcess;

    public SecuredNodes() => Process = new NodeProcess(_folder) { WorkingDirectory = _folder };

    public static IEnumerable<ServicePort> ServicePorts => NodeModules.All.SelectMany(module => module.Ports);

    public SecuredSetup Setup { get; init; }

    public NodeProcess Process { get; }

    /// <summary>The broker's process, and that of the services if they have their own.</summary>
    public IEnumerable<int> ProcessIds =>
        new[] { Process, _servicesProcess }.OfType<NodeProcess>().Select(process => process.ProcessId);

    public int AkkaPort { get; } = FreePorts.InARow(2);

    public int QuorumPort => AkkaPort + 1;

    public bool ServicesHaveTls => HasTls && Setup != SecuredSetup.WithoutBroker;

    public MilenaNode NodeWithoutBroker { get; private set; } = null!;

    /// <summary>The client of the administrator.</summary>
    public MilenaClient Client { get; private set; } = null!;

    /// <summary>The GUID of the schema of <see cref="Secret"/>.</summary>
    public string SchemaGuid { get; private set; } = "";

    public Uri MetricsAddress => new UriBuilder(AddressOf(ServicePorts.First().Key)) { Port = _metricsPort }.Uri;

    private bool HasTls => Setup != SecuredSetup.HelmChart;

    private string ClientFile => PathOf("client.properties");

    private string FilesFolder => PathOf("files");

    /// <summary>The address of a service of the node process.</summary>
    public Uri AddressOf(string service) =>
        new($"{(ServicesHaveTls ? "https" : "http")}://127.0.0.1:{_ports[service]}");

    /// <summary>A file in the folder of <c>milena secure init</c>.</summary>
    public string PathOf(string name) => Path.Combine(_folder, name);

    public async Task InitializeAsync()
    {
        (await NodeProcess.RunAsync("secure", "init", _folder, "--nodes", "127.0.0.1")).EnsureSuccess();
        if (!HasTls)
        {
            await File.AppendAllTextAsync(ClientFile, "security.protocol=SASL_PLAINTEXT\n");
        }

        Directory.CreateDirectory(FilesFolder);
        await Task.Run(StartProcess);
        _http = new HttpClient(new SocketsHttpHandler { SslOptions = CreateTlsOptions(), AllowAutoRedirect = false })
        {
            Timeout = Wait.Timeout,
        };
        Client = MilenaClient.Connect(
            Process.Address, new ClientOptions { Security = SecurityOptions.Read(ClientFile) });
        await CreateUsersAsync();
        if (Setup == SecuredSetup.WithoutBroker)
        {
            await Task.Run(StartServicesProcess);
        }
        else if (Setup == SecuredSetup.HelmChart)
        {
            await UntilChildListensAsync();
        }

        await CreateSecretsAsync();
        NodeWithoutBroker = await StartNodeWithoutBrokerAsync();
    }

    public async Task DisposeAsync()
    {
        if (NodeWithoutBroker is not null)
        {
            await NodeWithoutBroker.KillAsync();
        }

        if (Client is not null)
        {
            await Client.DisposeAsync();
        }
    }

    public void Dispose()
    {
        _http?.Dispose();
        _servicesProcess?.Dispose();
        Process.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    /// <summary>The options of a client that trusts the cluster, and has no certificate.</summary>
    public SslClientAuthenticationOptions CreateTlsOptions() => new()
    {
        TargetHost = "127.0.0.1",
        CertificateChainPolicy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            CustomTrustStore = { X509CertificateLoader.LoadCertificateFromFile(PathOf("ca.pem")) },
        },
    };

    /// <param name="user">Null for a client that does not log in.</param>
    public async Task<WireClient> ConnectAsync(string? user)
    {
        var client = new WireClient(Process.Host, Process.Port);
        if (HasTls)
        {
            client.StartTls(CreateTlsOptions());
        }

        if (user is not null)
        {
            await SaslClient.LogInAsync(
                new SaslOptions { Mechanism = "PLAIN", User = user, Password = Password },
                (step, message) => Task.FromResult(client.Ask(step, 1, message)!),
                CancellationToken.None);
        }

        return client;
    }

    /// <param name="user">Null for a request without a login.</param>
    public async Task<(HttpStatusCode Status, string Body)> RequestAsync(
        string? user, string method, Uri address, string? body = null, string mediaType = "application/json")
    {
        using var request = new HttpRequestMessage(new HttpMethod(method), address);
        if (user is not null)
        {
            var login = Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:{Password}"));
            request.Headers.Authorization = new AuthenticationHeaderValue("Basic", login);
        }

        request.Content = body is null ? null : new StringContent(body, new MediaTypeHeaderValue(mediaType));
        using var response = await _http!.SendAsync(request);
        return (response.StatusCode, await response.Content.ReadAsStringAsync());
    }

    private void StartProcess()
    {
        var clusterAddress = $"127.0.0.1:{AkkaPort}";
        string[] services = Setup == SecuredSetup.WithoutBroker
            ? ["--roles", "broker", "--metrics-listen", "none"]
            : ListServiceArguments();
        Process.StartCommand(
        [
            .. SecuredStart.CreateCommand(Setup, Process, FreePorts.One()),
            "--cluster-listen", clusterAddress,
            "--join", clusterAddress,
            .. services,
            "--set", "milena.audit.topic=audit",
            "--set", "connection.failed.authentication.delay.ms=0",
            "--set", "broker.session.timeout.ms=120000",
            .. NodeProcess.SmallCoordinators,
        ]);
    }

    private void StartServicesProcess()
    {
        _servicesProcess = new NodeProcess(PathOf("services-process"));
        _servicesProcess.StartCommand(
            [NodeProcess.Program, .. ListArgumentsWithoutBroker(_servicesProcess.Data), .. ListServiceArguments()]);
    }

    private string[] ListServiceArguments() =>
    [
        "--metrics-listen", MetricsAddress.Authority,
        .. ServicePorts.SelectMany(port => new[] { port.Option, $"127.0.0.1:{_ports[port.Key]}" }),
        "--set", $"milena.connect.files.folders={FilesFolder}",
    ];

    private async Task CreateUsersAsync()
    {
        foreach (var user in new[] { Nobody, Wildcard, Operator })
        {
            await Client.Admin.SetScramPasswordAsync(user, Password);
        }

        var created = await Client.Admin.CreateAclsAsync(
        [
            new(AclResourceType.Topic, "*", $"User:{Wildcard}", AclOperation.All),
            new(AclResourceType.Topic, "*", $"User:{Operator}", AclOperation.All),
            new(AclResourceType.Cluster, "kafka-cluster", $"User:{Operator}", AclOperation.All),
        ]);
        created.ThrowIfFailed();
    }

    private async Task CreateSecretsAsync()
    {
        await Client.Admin.CreateTopicAsync(Secret);
        await Client.SendAsync(Secret, "key", """{"item":"tea"}""");
        await UntilServedAsync(
            "POST", new Uri(AddressOf("registry"), $"subjects/{Secret}-key/versions"), """{"schema":"\"string\""}""");
        var (_, schema) = await RequestAsync(Operator, "GET", new Uri(AddressOf("registry"), "schemas/ids/1"));
        SchemaGuid = JsonElement.Parse(schema).GetProperty("guid").GetString()!;
        var connector = new Dictionary<string, string>
        {
            ["connector.class"] = "FileStreamSource",
            ["file"] = Path.Combine(FilesFolder, "lines.txt"),
            ["topic"] = Secret,
        };
        await File.WriteAllTextAsync(connector["file"], "");
        await UntilServedAsync(
            "PUT", new Uri(AddressOf("connect"), $"connectors/{Secret}/config"), JsonSerializer.Serialize(connector));
        await UntilServedAsync(
            "POST",
            new Uri(AddressOf("sql"), "ksql"),
            """{"ksql":"CREATE STREAM IF NOT EXISTS secret (item STRING) WITH (KAFKA_TOPIC='secret', VALUE_FORMAT='JSON');"}""");
    }

    /// <summary>Repeats a request of the operator while its service starts.</summary>
    private Task UntilServedAsync(string method, Uri address, string body) => Wait.UntilAsync(
        () => RequestAsync(Operator, method, address, body),
        response => response.Status is HttpStatusCode.OK or HttpStatusCode.Created,
        response => $"{method} {address}: {response}");

    /// <summary>A broker takes clients also while its child process has not opened the services' ports.</summary>
    private Task UntilChildListensAsync() => Wait.UntilAsync(
        () => !_ports.Values.Except(ListeningPorts.Of(Process.ProcessId)).Any(),
        () => Process.Output);

    private Task<MilenaNode> StartNodeWithoutBrokerAsync()
    {
        string[] arguments =
        [
            .. ListArgumentsWithoutBroker(PathOf("services")),
            .. ServicePorts.SelectMany(port => new[] { port.Option, "127.0.0.1:0" }),
            "--set", "connect.group.id=other",
            "--set", "connect.config.storage.topic=other-connect-configs",
        ];
        var configuration = NodeConfiguration.Load(CommandLine.Parse(NodeModules.All, arguments), []);
        return MilenaNode.StartAsync(configuration, NullLoggerFactory.Instance, TimeProvider.System, Wait.Token());
    }

    private string[] ListArgumentsWithoutBroker(string data)
    {
        var users = string.Join(' ', new[] { Nobody, Wildcard, Operator }.Select(user => $"user_{user}={Password}"));
        return
        [
            "--roles", string.Join(',', ServicePorts.Select(port => port.Role).Distinct()),
            "--data", data,
            "--client-config", ClientFile,
            "--bootstrap-server", Process.Address,
            "--set", "milena.client.schema.registry.url=",
            "--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "--set", "milena.audit.topic=audit",
            "--set", $"listener.name.http.plain.sasl.jaas.config=PlainLoginModule required {users};",
            "--set", "connection.failed.authentication.delay.ms=0",
        ];
    }
}
