using System.Net;
using System.Text.Json.Nodes;
using System.Threading.Channels;
using Milena.Client;
using Milena.Model;
using Milena.Node.Configuration;
using Milena.Node.Services;
using Milena.Operations.Diagnostics;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Monitoring;

/// <summary>A receiver hears over HTTP what is wrong with a cluster.</summary>
public sealed class AlertWebhookTests
{
    [Fact]
    public async Task A_receiver_hears_once_that_a_group_lags_and_once_that_it_has_caught_up()
    {
        using var receiver = new HttpListener();
        var address = $"http://127.0.0.1:{FreePorts.One()}/";
        receiver.Prefixes.Add(address);
        receiver.Start();
        var heard = Channel.CreateUnbounded<JsonNode>();
        var hearing = HearAsync(receiver, heard.Writer);

        await using (var cluster = new InProcessCluster(1))
        {
            var node = await cluster.StartAsync(1, join: "", more:
            [
                "--set", $"milena.alerts.webhook.url={address}", "--set", "milena.alerts.interval-ms=100", "--set", "milena.alerts.hold-ms=0",
                "--set", "milena.alerts.lag=1",
                "--set", "milena.disk.reserve.bytes=0", "--set", "offsets.topic.num.partitions=1",
            ]);
            await using var client = node.CreateClient();
            await client.Admin.CreateTopicAsync("orders");
            await client.SendAsync<string, string>("orders", null, "one");
            await client.SendAsync<string, string>("orders", null, "two");
            var partition = new TopicPartition("orders", 0);
            (await client.Admin.AlterGroupOffsetsAsync("<shop>", new Dictionary<TopicPartition, long> { [partition] = 0 })).ThrowIfFailed();
            var began = await NextAsync(heard.Reader);
            Assert.StartsWith("warning: The group &lt;shop&gt; has no members, and more than 1 unread records. Start its", (string?)began["text"]);
            Assert.EndsWith("milena group delete '<shop>'", (string?)began["remedy"]);
            Assert.Equal(
                ("firing", "LateGroups <shop>", node.ClusterId), ((string?)began["status"], (string?)began["id"], (string?)began["cluster"]));

            (await client.Admin.AlterGroupOffsetsAsync("<shop>", new Dictionary<TopicPartition, long> { [partition] = 2 })).ThrowIfFailed();
            var passed = await NextAsync(heard.Reader);
            Assert.Equal(
                ("resolved", "LateGroups <shop>", (string?)began["since"]),
                ((string?)passed["status"], (string?)passed["id"], (string?)passed["since"]));
        }

        receiver.Stop();
        await hearing;
        Assert.DoesNotContain(heard.Reader.ReadAllAsync().ToBlockingEnumerable(), IsOfGroup);
    }

    [Fact]
    public async Task A_receiver_has_taken_an_alert_when_it_says_so_and_whatever_else_it_says()
    {
        using var receiver = new HttpListener();
        var address = $"http://127.0.0.1:{FreePorts.One()}/";
        receiver.Prefixes.Add(address);
        receiver.Start();
        using var webhook = new AlertWebhook(new Uri(address), "cluster", nodeId: 1, InProcessCluster.Patience);
        var sending = webhook.SendAsync(
            new Alert("one", new Finding(Danger.Warning, "It is late.", "Wait."), DateTimeOffset.UnixEpoch), CancellationToken.None);

        var request = await receiver.GetContextAsync();
        Assert.True(request.Request.ContentLength64 > 0);
        // The answer has no end.
        request.Response.SendChunked = true;
        await request.Response.OutputStream.WriteAsync("ok"u8.ToArray());
        await request.Response.OutputStream.FlushAsync();
        await sending;
    }

    [Fact]
    public async Task The_text_of_an_alert_is_one_line_whatever_names_it_has()
    {
        using var receiver = new HttpListener();
        var address = $"http://127.0.0.1:{FreePorts.One()}/";
        receiver.Prefixes.Add(address);
        receiver.Start();
        using var webhook = new AlertWebhook(new Uri(address), "cluster", nodeId: 1, InProcessCluster.Patience);
        var finding = new Finding(Danger.Warning, "The group a\r\nserious: b\u2028 is late.", "Wait.");
        var sending = webhook.SendAsync(new Alert("one", finding, DateTimeOffset.UnixEpoch), CancellationToken.None);

        var request = await receiver.GetContextAsync();
        var alert = await JsonNode.ParseAsync(request.Request.InputStream);
        request.Response.Close();
        await sending;
        Assert.Equal(@"warning: The group a\r\nserious: b\u2028 is late. Wait.", (string?)alert!["text"]);
    }

    [Fact]
    public void The_address_of_a_receiver_stays_secret_when_it_cannot_be_used()
    {
        var error = Assert.Throws<StartupException>(
            () => NodeConfiguration.Load(CommandLine.Parse(["start", "--set", "milena.alerts.webhook.url=hooks.example.com/secret"]), []));
        Assert.StartsWith("milena.alerts.webhook.url must be a URL", error.Message);
        Assert.DoesNotContain("secret", error.Message);
    }

    /// <summary>The next alert about the group: the disk of the machine may be nearly full too.</summary>
    private static async Task<JsonNode> NextAsync(ChannelReader<JsonNode> heard)
    {
        using var patience = new CancellationTokenSource(InProcessCluster.Patience);
        while (true)
        {
            var alert = await heard.ReadAsync(patience.Token);
            if (IsOfGroup(alert))
            {
                return alert;
            }
        }
    }

    private static bool IsOfGroup(JsonNode alert) => ((string?)alert["id"])!.StartsWith("LateGroups", StringComparison.Ordinal);

    /// <summary>Refuses the first alert, which is then sent again.</summary>
    private static async Task HearAsync(HttpListener receiver, ChannelWriter<JsonNode> heard)
    {
        var isFirst = true;
        try
        {
            while (true)
            {
                var request = await receiver.NextRequestAsync();
                var alert = (await JsonNode.ParseAsync(request.Request.InputStream))!;
                if (!isFirst)
                {
                    heard.TryWrite(alert);
                }

                request.Response.StatusCode = isFirst ? 503 : 200;
                request.Response.Close();
                isFirst = false;
            }
        }
        catch (Exception e) when (e is HttpListenerException or ObjectDisposedException || (e is InvalidOperationException && !receiver.IsListening))
        {
            // The test is over.
            heard.Complete();
        }
    }
}
