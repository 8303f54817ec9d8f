using System.Net;
using System.Net.WebSockets;
using System.Text;
using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Data.Modules;
using Milena.Host;
using Milena.Node;
using Milena.Operations.Modules.Consoles;
using Milena.Sql.Modules;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Access;

/// <summary>Long-running requests end when their login is no longer valid.</summary>
public sealed class HttpLoginExpiryTests
{
    private const string PushQuery = """{"ksql":"SELECT * FROM orders EMIT CHANGES;"}""";

    [Fact]
    public async Task Deleting_a_user_closes_only_that_users_streams_and_WebSockets()
    {
        await using var cluster = new InProcessCluster(1) { Modules = NodeModules.All };
        var node = await cluster.StartAsync(1, join: "", more:
        [
            "--rest-listen", "127.0.0.1:0", "--sql-listen", "127.0.0.1:0", "--console-listen", "127.0.0.1:0",
            "--set", "milena.http.authentication=basic",
            "--set", $"ksql.server.command.response.timeout.ms={Wait.Timeout.TotalMilliseconds}",
        ]);
        await using var client = node.CreateClient();
        await Task.WhenAll(
            client.Admin.SetScramPasswordAsync("alice", "secret"), client.Admin.SetScramPasswordAsync("bob", "secret"));
        using var alice = new User(node, "alice");
        using var bob = new User(node, "bob");
        using var timeout = new CancellationTokenSource(Wait.Timeout);
        const string Create = """{"ksql":"CREATE STREAM orders (item STRING) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON', PARTITIONS=1);"}""";
        using var created = await alice.RequestAsync(node.AddressOf(SqlModule.Port)!, "/ksql", Create);

        var records = $"/v3/clusters/{node.ClusterId}/topics/orders/records";
        using var aliceStream = await alice.RequestAsync(node.AddressOf(SqlModule.Port)!, "/query", PushQuery);
        using var changes = await bob.RequestAsync(node.AddressOf(SqlModule.Port)!, "/query", PushQuery);
        using var events =
            await bob.RequestAsync(node.AddressOf(RestModule.Port)!, records, body: null, accept: "text/event-stream");
        using var rows = await bob.ConnectAsync(
            node.AddressOf(SqlModule.Port)!, $"/ws/query?request={Uri.EscapeDataString(PushQuery)}");
        using var tab = await bob.OpenConsoleAsync();
        Task[] bobConnections =
        [
            changes.ReadToEndAsync(timeout.Token),
            events.ReadToEndAsync(timeout.Token),
            ReadAsync(rows),
            ReadAsync(tab),
        ];

        await client.Admin.DeleteScramPasswordAsync("bob");
        foreach (var connection in bobConnections)
        {
            Assert.True(await Assert.ThrowsAnyAsync<Exception>(() => connection) is IOException or WebSocketException);
            Assert.False(timeout.IsCancellationRequested);
        }

        await client.SendAsync("orders", "key", """{"item":"tea"}""");
        string? line;
        do
        {
            line = await aliceStream.ReadLineAsync(timeout.Token);
            Assert.NotNull(line);
        }
        while (!line.Contains("tea", StringComparison.Ordinal));

        // Replies to each message with a SignalR ping (2, 0x91, 6) to keep the connection alive, as a browser does.
        async Task ReadAsync(ClientWebSocket socket)
        {
            while ((await socket.ReceiveAsync(new byte[4096], timeout.Token)).MessageType != WebSocketMessageType.Close)
            {
                await socket.SendAsync(
                    new byte[] { 2, 0x91, 6 }, WebSocketMessageType.Binary, endOfMessage: true, timeout.Token);
            }
        }
    }

    private sealed class User(MilenaNode node, string name) : IDisposable
    {
        private readonly HttpClient _http = new() { Timeout = Wait.Timeout };
        private readonly string _login = $"Basic {Convert.ToBase64String(Encoding.UTF8.GetBytes($"{name}:secret"))}";

        public async Task<StreamReader> RequestAsync(Uri service, string path, string? body, string accept = "*/*")
        {
            using var request =
                new HttpRequestMessage(body is null ? HttpMethod.Get : HttpMethod.Post, new Uri(service, path));
            request.Headers.Add("Authorization", _login);
            request.Headers.Add("Accept", accept);
            request.Content = body is null ? null : new StringContent(body, Encoding.UTF8, "application/json");
            var response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
            Assert.Equal(HttpStatusCode.OK, response.StatusCode);
            return new StreamReader(await response.Content.ReadAsStreamAsync());
        }

        public async Task<ClientWebSocket> ConnectAsync(Uri service, string path)
        {
            var socket = new ClientWebSocket();
            socket.Options.SetRequestHeader("Authorization", _login);
            await socket.ConnectAsync(new Uri($"ws://{service.Authority}{path}"), CancellationToken.None);
            return socket;
        }

        /// <summary>Opens the Blazor WebSocket that carries all interaction of a console tab.</summary>
        public async Task<ClientWebSocket> OpenConsoleAsync()
        {
            using var offer =
                await RequestAsync(node.AddressOf(ConsoleModule.Port)!, "/_blazor/negotiate?negotiateVersion=1", "");
            var socket = await ConnectAsync(
                node.AddressOf(ConsoleModule.Port)!,
                $"/_blazor?id={JsonNode.Parse(await offer.ReadToEndAsync())!["connectionToken"]}");
            var handshake = Encoding.UTF8.GetBytes("{\"protocol\":\"blazorpack\",\"version\":1}\u001e");
            await socket.SendAsync(handshake, WebSocketMessageType.Text, endOfMessage: true, CancellationToken.None);
            return socket;
        }

        public void Dispose() => _http.Dispose();
    }
}
