using System.Diagnostics;
using System.Net;
using System.Net.Http.Headers;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.RegularExpressions;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>Runs three nodes and authenticated clients with the files that <c>milena secure</c> generates.</summary>
[Trait("Set", "Full")]
public sealed class SecuredClusterTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("milena-secured-").FullName;
    private readonly List<NodeProcess> _nodes = [];

    public void Dispose()
    {
        _nodes.ForEach(node => node.Dispose());
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task A_secured_cluster_and_its_services_accept_the_administrator_and_reject_a_wrong_password()
    {
        await RunSuccessfullyAsync("secure", "init", _folder);
        // Six consecutive ports: the three brokers, then the registry, Connect and SQL.
        var firstPort = FreePorts.InARow(6);
        var firstClusterPort = FreePorts.InARow(6);
        await Task.WhenAll(Enumerable.Range(1, 3).Select(number => StartAsync(number, firstPort, firstClusterPort)));
        var server = string.Join(',', Enumerable.Range(0, 3).Select(node => $"127.0.0.1:{firstPort + node}"));
        string[] client = ["--server", server, "--command-config", "client.properties"];
        // During an election, a failed attempt may create the topic. Later attempts then print nothing.
        await Wait.UntilAsync(
            () => RunAsync(["topic", "create", "orders", "--if-not-exists", .. client]),
            result => result.ExitCode == 0);
        // Retry, because the node that responds may not have received the new topic's metadata yet.
        await UntilPrintedAsync("orders", ["topic", "list", .. client]);

        var password = (await File.ReadAllLinesAsync(Path.Combine(_folder, "librdkafka.properties")))
            .Single(line => line.StartsWith("sasl.password=", StringComparison.Ordinal)).Split('=')[1];
        using var http = new HttpClient(new SocketsHttpHandler
        {
            SslOptions =
            {
                CertificateChainPolicy = new X509ChainPolicy
                {
                    TrustMode = X509ChainTrustMode.CustomRootTrust,
                    RevocationMode = X509RevocationMode.NoCheck,
                    CustomTrustStore =
                    {
                        X509CertificateLoader.LoadCertificateFromFile(Path.Combine(_folder, "ca.pem")),
                    },
                },
            },
        });
        var status = HttpStatusCode.OK;
        await Wait.UntilAsync(
            async () =>
            {
                status = await RequestSubjectsAsync(http, password, firstPort + 3);
                return status < HttpStatusCode.InternalServerError;
            },
            () => $"the registry knows its cluster: {status}");
        Assert.Equal(HttpStatusCode.OK, status);
        Assert.Equal(HttpStatusCode.Unauthorized, await RequestSubjectsAsync(http, "guessed", firstPort + 3));

        // The services have the rights that they need, and the commands trust their certificates.
        string[] worker = ["--worker", $"https://127.0.0.1:{firstPort + 4}", "--config", "client.properties"];
        await File.WriteAllTextAsync(Path.Combine(_folder, "lines.txt"), "Zo\u00EB\n", System.Text.Encoding.Latin1);
        string[] settings =
        [
            "--set", "connector.class=FileStreamSource", "--set", $"file={Path.Combine(_folder, "lines.txt")}",
            "--set", "topic=orders"
        ];
        await UntilPrintedAsync("has these settings now", ["connect", "apply", "lines", .. settings, .. worker]);
        await UntilPrintedAsync("lines +source +running +1 +1 ", ["connect", "status", .. worker]);
        await UntilPrintedAsync("encoding .*is not in UTF-8", ["connect", "status", "lines", .. worker]);
        await UntilPrintedAsync(
            "orders",
            ["sql", $"https://127.0.0.1:{firstPort + 5}", "--config", "client.properties", "-e", "SHOW TOPICS;"]);

        // Older versions of librdkafka can log in only with PLAIN.
        await File.WriteAllTextAsync(
            Path.Combine(_folder, "plain.properties"),
            (await File.ReadAllTextAsync(Path.Combine(_folder, "client.properties")))
                .Replace("SCRAM-SHA-512", "PLAIN", StringComparison.Ordinal));
        await RunSuccessfullyAsync("topic", "list", "--server", server, "--config", "plain.properties");

        var before = await File.ReadAllTextAsync(Path.Combine(_folder, "node-2.pem"));
        await RunSuccessfullyAsync("secure", "renew", _folder);
        Assert.NotEqual(before, await File.ReadAllTextAsync(Path.Combine(_folder, "node-2.pem")));
    }

    private static async Task<HttpStatusCode> RequestSubjectsAsync(HttpClient http, string password, int port)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, $"https://127.0.0.1:{port}/subjects");
        request.Headers.Authorization = new AuthenticationHeaderValue(
            "Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"admin:{password}")));
        using var response = await http.SendAsync(request);
        return response.StatusCode;
    }

    private Task<NodeProcess> StartAsync(int number, int firstPort, int firstClusterPort)
    {
        var node = new NodeProcess(_folder)
        {
            WorkingDirectory = _folder,
            Variables =
            {
                ["KAFKA_LISTENERS"] = $"CLIENTS://127.0.0.1:{firstPort + number - 1}",
                ["MILENA_CLUSTER_LISTEN"] = $"127.0.0.1:{firstClusterPort + (2 * (number - 1))}",
                ["MILENA_JOIN"] = $"127.0.0.1:{firstClusterPort},127.0.0.1:{firstClusterPort + 2},127.0.0.1:{firstClusterPort + 4}",
                ["MILENA_METRICS_LISTEN"] = "none",
                // A long timeout keeps a stalled test machine from fencing a broker.
                ["KAFKA_BROKER_SESSION_TIMEOUT_MS"] = "120000",
            },
        };
        if (number == 1)
        {
            node.Variables["MILENA_REGISTRY_LISTEN"] = $"127.0.0.1:{firstPort + 3}";
            node.Variables["MILENA_CONNECT_LISTEN"] = $"127.0.0.1:{firstPort + 4}";
            node.Variables["MILENA_CONNECT_FILES_FOLDERS"] = _folder;
            node.Variables["MILENA_SQL_LISTEN"] = $"127.0.0.1:{firstPort + 5}";
        }

        _nodes.Add(node);
        string[] command =
            [NodeProcess.Program, "start", "--config", $"node-{number}.properties", .. NodeProcess.SmallCoordinators];
        return Task.Run(() => node.StartCommand(command));
    }

    /// <summary>Retries a command until its output matches, to tolerate service startup and elections.</summary>
    private async Task UntilPrintedAsync(string pattern, string[] arguments) =>
        await Wait.UntilAsync(
            () => RunAsync(arguments), result => Regex.IsMatch(result.Output, pattern), expected: pattern);

    private async Task RunSuccessfullyAsync(params string[] arguments) => (await RunAsync(arguments)).EnsureSuccess();

    private Task<ProgramResult> RunAsync(string[] arguments) =>
        ExternalProgram.RunAsync(new ProcessStartInfo(NodeProcess.Program, arguments) { WorkingDirectory = _folder });
}
