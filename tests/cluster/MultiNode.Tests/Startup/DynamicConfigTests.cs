using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Host;
using Milena.Host.Configuration;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Startup;

/// <summary>Tests changing log levels and listeners at run time, with the requests that Kafka's tools send.</summary>
public sealed class DynamicConfigTests
{
    private const sbyte BrokerResource = 4;
    private const sbyte LoggerResource = 8;
    private const string MainListener = "PLAINTEXT://127.0.0.1:0";
    private const string ProtocolMapSetting = "listener.security.protocol.map";

    [Fact]
    public async Task Log_levels_and_listeners_change_at_run_time_and_listener_changes_survive_a_restart()
    {
        var oldPort = FreePorts.One();
        var newPort = FreePorts.One();
        using var captured = new CapturedLogs();
        using var logs = new StandardErrorLogs(LogLevel.Error, TimeProvider.System, also: captured);
        await using var cluster = new InProcessCluster();
        var node = await StartAsync();
        await using (var client = node.CreateClient())
        {
            await client.Admin.CreateTopicAsync("orders", partitions: 1);
        }

        var epochs = Epochs();

        // Change log levels. A request with an invalid entry changes nothing.
        Assert.Equal(("ERROR", "ERROR"), (Levels()["root"], Levels()["Milena.Node"]));
        Assert.Equal(
            ErrorCode.InvalidConfig, Alter(LoggerResource, ("Milena", "WARN"), ("Milena.Node", "LOUD")).ErrorCode);
        Assert.Equal(ErrorCode.InvalidConfig, Alter(LoggerResource, ("kafka.server", "WARN")).ErrorCode);
        Assert.Equal(ErrorCode.InvalidRequest, Alter(LoggerResource, ("root", null)).ErrorCode);
        Assert.Equal("ERROR", Levels()["Milena"]);
        Assert.Equal(ErrorCode.None, Alter(LoggerResource, ("Milena", "WARN"), ("Milena.Network", "OFF")).ErrorCode);
        Assert.Equal(("ERROR", "WARN", "OFF"), (Levels()["root"], Levels()["Milena.Node"], Levels()["Milena.Network"]));

        // Invalid listener changes are rejected with a reason.
        var map = (ProtocolMapSetting, "PLAINTEXT:PLAINTEXT,NEW:PLAINTEXT");
        var listeners = ("listeners", $"{MainListener},NEW://127.0.0.1:{newPort}");
        Assert.Contains("no security protocol", Alter(BrokerResource, listeners).ErrorMessage);
        Assert.Contains(
            "Keep it as it is", Alter(BrokerResource, map, ("listeners", $"NEW://127.0.0.1:{newPort}")).ErrorMessage);
        Assert.Contains(
            "cannot be opened",
            Alter(BrokerResource, (ProtocolMapSetting, "PLAINTEXT:PLAINTEXT,NEW:SSL"), listeners).ErrorMessage);
        Assert.EndsWith(
            $"NEW:SASL_PLAINTEXT\nlisteners={listeners.Item2}",
            Alter(BrokerResource, (ProtocolMapSetting, "PLAINTEXT:PLAINTEXT,NEW:SASL_PLAINTEXT"), listeners).ErrorMessage);
        Assert.Contains("Ask at another", AlterAt(oldPort, BrokerResource, [map, listeners]).ErrorMessage);
        using (OccupyPort(newPort))
        {
            Assert.Contains("Cannot listen", Alter(BrokerResource, map, listeners).ErrorMessage);
        }

        // Replace listener OLD with listener NEW.
        Assert.Equal(ErrorCode.None, Alter(BrokerResource, map, listeners).ErrorCode);
        await WhenAdvertisedAsync($"127.0.0.1:{newPort}");
        Assert.Null(GetRegisteredAddress("OLD"));
        // Binding succeeds only if the old listener has released its port.
        OccupyPort(oldPort).Dispose();
        Assert.Contains(
            captured.Messages, message => message.StartsWith("Listener OLD: it is closed", StringComparison.Ordinal));

        // Changing the advertised address keeps existing connections open.
        using (var open = new WireClient("127.0.0.1", newPort))
        {
            Assert.Equal(
                ErrorCode.None, Alter(BrokerResource, ("advertised.listeners", "NEW://localhost:19092")).ErrorCode);
            await WhenAdvertisedAsync("localhost:19092");
            Assert.NotNull(open.Ask(ApiKey.Metadata, 12, new MetadataRequest()));
        }

        Assert.Equal(epochs, Epochs());
        Assert.Equal(ErrorCode.None, Alter(LoggerResource, ("Milena", null)).ErrorCode);
        Assert.Equal("ERROR", Levels()["Milena.Node"]);

        // If the listener's port is in use during a restart, the node still starts, and opens the listener later.
        Assert.Equal(ErrorCode.None, Alter(BrokerResource, ("num.recovery.threads.per.data.dir", "7")).ErrorCode);
        Assert.Equal(ErrorCode.None, Alter(LoggerResource, ("Milena.Node", "WARN")).ErrorCode);
        await cluster.StopAsync(1);
        cluster.ForgetCleanStop(1);
        using (OccupyPort(newPort))
        {
            node = await StartAsync();
            Assert.Equal(["PLAINTEXT"], node.Bound.Select(entry => entry.Listener.Name));
        }

        Assert.Contains(captured.Messages, message => message.EndsWith("by 7 threads", StringComparison.Ordinal));
        await WhenAdvertisedAsync("localhost:19092");
        Assert.Equal(
            ErrorCode.None,
            Alter(BrokerResource, (ProtocolMapSetting, null), ("listeners", null), ("advertised.listeners", null))
                .ErrorCode);
        await cluster.WhenAsync(
            () => GetRegisteredAddress("OLD") == $"127.0.0.1:{oldPort}", () => "the configured listener is back");

        Task<MilenaNode> StartAsync() => cluster.StartAsync(
            1,
            logs,
            more:
            [
                "--set", $"listeners={MainListener},OLD://127.0.0.1:{oldPort}", "--set",
                $"{ProtocolMapSetting}=PLAINTEXT:PLAINTEXT,OLD:PLAINTEXT",
            ]);

        (long Broker, int Leader) Epochs() =>
            (node.Metadata.Current.Brokers[1].Epoch,
                node.Metadata.Current.FindTopic("orders")!.Partitions[0].LeaderEpoch);

        string? GetRegisteredAddress(string listener) =>
            node.Metadata.Current.Brokers[1].EndPoint(listener) is { } at ? $"{at.Host}:{at.Port}" : null;

        Dictionary<string, string?> Levels()
        {
            using var client = new WireClient("127.0.0.1", node.Bound[0].Port);
            var request = new DescribeConfigsRequest
            {
                Resources = [new() { ResourceType = LoggerResource, ResourceName = "1" }],
            };
            var response = (DescribeConfigsResponse)client.Ask(ApiKey.DescribeConfigs, 4, request)!;
            return response.Results[0].Configs.ToDictionary(config => config.Name, config => config.Value);
        }

        IncrementalAlterConfigsResponse.AlterConfigsResourceResponse Alter(
            sbyte type, params (string Name, string? Value)[] changes) =>
            AlterAt(node.Bound[0].Port, type, changes);

        async Task WhenAdvertisedAsync(string address)
        {
            await cluster.WhenAsync(() => GetRegisteredAddress("NEW") == address, () => $"{address} is registered");
            using var client = new WireClient("127.0.0.1", newPort);
            var reported = Assert.Single(
                ((MetadataResponse)client.Ask(ApiKey.Metadata, 12, new MetadataRequest())!).Brokers);
            Assert.Equal(address, $"{reported.Host}:{reported.Port}");
        }
    }

    [Fact]
    public async Task A_first_login_in_the_dynamic_configuration_is_refused_and_a_stored_one_fails_the_start()
    {
        using var certificates = new TestCertificates();
        string[] open =
        [
            "--set", $"listeners={MainListener},SSL://127.0.0.1:{FreePorts.One()}",
            "--set", $"ssl.keystore.location={certificates.IssueFile("node.pem", "CN=node")}",
            "--set", $"ssl.truststore.location={certificates.Authority}",
        ];
        await using var cluster = new InProcessCluster(1);
        await cluster.StartAsync(1, more: open);
        Assert.Equal(ErrorCode.InvalidRequest, cluster.ConfigureBroker(1, broker: 1, "ssl.client.auth", "required"));
        await cluster.StopAsync(1);
        await cluster.StartAsync(1, more: [.. open, "--set", "ssl.client.auth=required"]);
        Assert.Equal(ErrorCode.None, cluster.ConfigureBroker(1, broker: 1, "ssl.client.auth", "required"));
        await cluster.StopAsync(1);

        var error = await Assert.ThrowsAsync<StartupException>(() => cluster.StartAsync(1, more: open));

        Assert.EndsWith("\nssl.client.auth=required", error.Message);
    }

    [Fact]
    public async Task A_stored_first_login_fails_the_start_also_while_its_port_is_taken()
    {
        var port = FreePorts.One();
        string[] open = ["--set", $"listeners={MainListener}"];
        string[] secured =
        [
            .. open, "--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "--set", "super.users=User:ANONYMOUS",
        ];
        await using var cluster = new InProcessCluster(1);
        var node = await cluster.StartAsync(1, more: secured);
        var added = AlterAt(
            node.Bound[0].Port, BrokerResource, [("listeners", $"{MainListener},SASL_PLAINTEXT://127.0.0.1:{port}")]);
        Assert.Equal(ErrorCode.None, added.ErrorCode);
        await cluster.StopAsync(1);
        using var occupied = OccupyPort(port);

        var error = await Assert.ThrowsAsync<StartupException>(() => cluster.StartAsync(1, more: open));

        Assert.Contains("SASL_PLAINTEXT needs a login", error.Message);
    }

    private static TcpListener OccupyPort(int port)
    {
        var listener = new TcpListener(IPAddress.Loopback, port);
        listener.Start();
        return listener;
    }

    /// <param name="changes">A null value deletes the setting.</param>
    private static IncrementalAlterConfigsResponse.AlterConfigsResourceResponse AlterAt(
        int port, sbyte type, (string Name, string? Value)[] changes)
    {
        using var client = new WireClient("127.0.0.1", port);
        var resource = new IncrementalAlterConfigsRequest.AlterConfigsResource
        {
            ResourceType = type,
            ResourceName = "1",
        };
        resource.Configs.AddRange(changes.Select(change => new IncrementalAlterConfigsRequest.AlterableConfig
        {
            Name = change.Name,
            Value = change.Value,
            ConfigOperation = (sbyte)(change.Value is null ? 1 : 0),
        }));
        var request = new IncrementalAlterConfigsRequest { Resources = [resource] };
        return ((IncrementalAlterConfigsResponse)client.Ask(ApiKey.IncrementalAlterConfigs, 1, request)!).Responses[0];
    }
}
