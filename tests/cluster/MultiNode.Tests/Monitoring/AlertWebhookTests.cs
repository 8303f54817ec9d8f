using System.Text.Json.Nodes;
using System.Threading.Channels;
using Milena.Client;
using Milena.Host.Configuration;
using Milena.Model;
using Milena.Node;
using Milena.Operations.Diagnostics;
using Milena.Operations.Modules.Monitoring;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Monitoring;

/// <summary>Tests the delivery of cluster alerts to an HTTP webhook.</summary>
public sealed class AlertWebhookTests
{
    [Fact]
    public async Task A_group_lag_alert_is_delivered_once_when_it_fires_and_once_when_it_resolves()
    {
        var received = Channel.CreateUnbounded<JsonNode>();
        var requests = 0;
        await using var receiver = await MockHttpServer.StartAsync(async context =>
        {
            // The first alert is refused, and then sent again.
            if (Interlocked.Increment(ref requests) == 1)
            {
                context.Response.StatusCode = 503;
                return;
            }

            received.Writer.TryWrite((await JsonNode.ParseAsync(context.Request.Body))!);
        });
        var address = receiver.Address;

        await using (var cluster = new InProcessCluster(1) { Modules = NodeModules.All })
        {
            var node = await cluster.StartAsync(1, join: "", more:
            [
                "--set", $"milena.alerts.webhook.url={address}", "--set", "milena.alerts.interval-ms=100", "--set",
                "milena.alerts.hold-ms=0",
                "--set", "milena.alerts.lag=1",
                "--set", "milena.disk.reserve.bytes=0", "--set", "offsets.topic.num.partitions=1",
            ]);
            await using var client = node.CreateClient();
            await client.Admin.CreateTopicAsync("orders");
            await client.SendAsync<string, string>("orders", null, "one");
            await client.SendAsync<string, string>("orders", null, "two");
            var partition = new TopicPartition("orders", 0);
            (await client.Admin.AlterGroupOffsetsAsync(
                "<shop>", new Dictionary<TopicPartition, long> { [partition] = 0 })).ThrowIfFailed();
            var firing = await NextGroupAlertAsync(received.Reader);
            Assert.StartsWith(
                "warning: The group &lt;shop&gt; has no members, and a lag of more than 1 records. Start its",
                (string?)firing["text"]);
            Assert.EndsWith("milena group delete '<shop>'", (string?)firing["remedy"]);
            Assert.Equal(
                ("firing", "LateGroups <shop>", node.ClusterId),
                ((string?)firing["status"], (string?)firing["id"], (string?)firing["cluster"]));

            (await client.Admin.AlterGroupOffsetsAsync(
                "<shop>", new Dictionary<TopicPartition, long> { [partition] = 2 })).ThrowIfFailed();
            var resolved = await NextGroupAlertAsync(received.Reader);
            Assert.Equal(
                ("resolved", "LateGroups <shop>", (string?)firing["since"]),
                ((string?)resolved["status"], (string?)resolved["id"], (string?)resolved["since"]));
        }

        received.Writer.Complete();
        Assert.DoesNotContain(received.Reader.ReadAllAsync().ToBlockingEnumerable(), IsGroupLagAlert);
    }

    [Fact]
    public async Task A_success_status_completes_the_delivery_without_waiting_for_the_response_body()
    {
        long? length = null;
        await using var receiver = await MockHttpServer.StartAsync(async context =>
        {
            length = context.Request.ContentLength;
            // The response body never ends.
            await context.Response.Body.WriteAsync("ok"u8.ToArray());
            await context.Response.Body.FlushAsync();
            await Task.Delay(Timeout.Infinite, context.RequestAborted);
        });
        using var webhook = new AlertWebhook(receiver.Address, "cluster", nodeId: 1, Wait.Timeout);
        await webhook.SendAsync(
            new Alert("one", new Finding(Danger.Warning, "It is late.", "Wait."), DateTimeOffset.UnixEpoch),
            CancellationToken.None);
        Assert.True(length > 0);
    }

    [Fact]
    public async Task Line_breaks_in_alert_text_are_escaped()
    {
        JsonNode? alert = null;
        await using var receiver =
            await MockHttpServer.StartAsync(async context => alert = await JsonNode.ParseAsync(context.Request.Body));
        using var webhook = new AlertWebhook(receiver.Address, "cluster", nodeId: 1, Wait.Timeout);
        var finding = new Finding(Danger.Warning, "The group a\r\nserious: b\u2028 is late.", "Wait.");
        await webhook.SendAsync(new Alert("one", finding, DateTimeOffset.UnixEpoch), CancellationToken.None);
        Assert.Equal(@"warning: The group a\r\nserious: b\u2028 is late. Wait.", (string?)alert!["text"]);
    }

    [Fact]
    public void The_error_for_an_invalid_webhook_url_does_not_reveal_the_url()
    {
        var error = Assert.Throws<StartupException>(
            () =>
                NodeConfiguration.Load(
                    CommandLine.Parse(
                        NodeModules.All, ["start", "--set", "milena.alerts.webhook.url=hooks.example.com/secret"]),
                    []));
        Assert.StartsWith("milena.alerts.webhook.url must be a URL", error.Message);
        Assert.DoesNotContain("secret", error.Message);
    }

    /// <summary>
    /// Returns the next group lag alert. Skips other alerts, such as low disk space on the test machine.
    /// </summary>
    private static async Task<JsonNode> NextGroupAlertAsync(ChannelReader<JsonNode> received)
    {
        using var timeout = new CancellationTokenSource(Wait.Timeout);
        while (true)
        {
            var alert = await received.ReadAsync(timeout.Token);
            if (IsGroupLagAlert(alert))
            {
                return alert;
            }
        }
    }

    private static bool IsGroupLagAlert(JsonNode alert) =>
        ((string?)alert["id"])!.StartsWith("LateGroups", StringComparison.Ordinal);
}
