using System.Net;
using System.Text.Json;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Host.Configuration;
using Milena.Host.Health;
using Milena.Metadata.Controller.Balancing;
using Milena.Metadata.Image;
using Milena.Metadata.Quorum;
using Milena.Model;
using Milena.Protocol;
using Milena.Settings;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Monitoring;

/// <summary>The health, drain and decommission endpoints of a node.</summary>
[Trait("Set", "Full")]
public sealed class HealthEndpointTests
{
    private const string Topic = "kept";

    [Theory]
    [InlineData("1,2,3", "1,2,3", 2, true, 0)]
    [InlineData("1,2,3", "1,2", 2, false, 0)]
    [InlineData("1,2,3", "2,3", 2, true, 0)]
    [InlineData("1,2,3", "1", 1, false, 0)]
    [InlineData("1,2,3", "1,4", 1, false, 0)]
    [InlineData("2,3,4", "2,3", 2, true, 0)]
    [InlineData("1", "1", 1, true, 1)]
    [InlineData("1,2", "1,2", 2, true, 1)]
    [InlineData("1,2", "1", 2, false, 0)]
    public void A_restart_is_safe_when_every_partition_tolerates_the_nodes_absence(
        string replicas, string isr, int minInSync, bool expected, int interrupted)
    {
        // The check is for broker 1. Broker 4 is fenced.
        var image = CreateImage(ParseIds(replicas), ParseIds(isr));
        var safety = RestartSafety.Of(image, 1, _ => minInSync, [], []);
        Assert.Equal((expected, interrupted), (safety.IsSafe, safety.Interrupted));
    }

    [Theory]
    [InlineData("1", true)]
    [InlineData("1,2,3", true)]
    [InlineData("1,2,4", false)]
    [InlineData("2,3,4", true)]
    [InlineData("1,2", false)]
    public void A_voter_may_be_restarted_when_a_majority_is_left(string voters, bool expected) =>
        Assert.Equal(expected, RestartSafety.Of(CreateImage([1], [1]), 1, _ => 1, ParseIds(voters), []).IsSafe);

    [Theory]
    [InlineData("1,2,3", 1, false)]
    [InlineData("1,2,3", 2, true)]
    public void A_voter_with_a_replaced_directory_does_not_count_towards_the_remaining_majority(
        string voters, int asked, bool expected)
    {
        var old = new ReplicaKey(2, Guid.NewGuid());
        var safety = RestartSafety.Of(CreateImage([1], [1]), asked, _ => 1, ParseIds(voters), [old]);
        Assert.Equal(expected, safety.IsSafe);
        if (!expected)
        {
            Assert.Contains(
                safety.Reasons,
                reason => reason.EndsWith("milena cluster replace 2", StringComparison.Ordinal));
        }
    }

    [Theory]
    [InlineData("1,2", "", 2, "1 partitions wait until the controller moves them: 10 at a time")]
    [InlineData("3,1,2", "3", 2, "1 partitions are on their way")]
    [InlineData("1,2", "", -1, "1 partitions have no leader")]
    [InlineData("1,2,3", "", 2, "1 partitions have a replica on each of the 2 brokers that can take one")]
    public void Decommission_progress_explains_why_replicas_remain(
        string replicas, string adding, int leader, string reason)
    {
        // Brokers 2 and 3 can accept replicas. Broker 4 is fenced.
        var image = CreateImage(
            ParseIds(replicas),
            [2],
            new PartitionChangeRecord
            {
                Leader = leader,
                AddingReplicas = adding.Length == 0 ? null : [.. ParseIds(adding)],
            });
        var progress = Assert.Single(DecommissionProgress.Of(image));
        Assert.StartsWith(reason, Assert.Single(progress.Reasons));
    }

    [Fact]
    public async Task Before_the_node_starts_the_process_is_live_but_not_ready()
    {
        await using var endpoints =
            await HealthEndpoints.StartAsync(new HostPort("127.0.0.1", 0), NullLoggerFactory.Instance);
        Assert.Equal(HttpStatusCode.OK, (await RequestAsync(endpoints, "health/live")).Status);
        foreach (var path in new[] { "health/startup", "health/ready", "health/safe-to-restart", "decommission" })
        {
            var (status, body) = await RequestAsync(endpoints, path);
            Assert.Equal(
                (HttpStatusCode.ServiceUnavailable, "It starts"),
                (status, body!.RootElement.GetProperty("reasons")[0].GetString()));
        }

        Assert.Equal(
            HttpStatusCode.ServiceUnavailable, (await RequestAsync(endpoints, "drain", HttpMethod.Post)).Status);
        Assert.Equal((HttpStatusCode.NotFound, null), await RequestAsync(endpoints, "health/other"));
        Assert.Equal(
            (HttpStatusCode.MethodNotAllowed, null), await RequestAsync(endpoints, "health/live", HttpMethod.Post));
        var taken = await Assert.ThrowsAsync<StartupException>(
            () => HealthEndpoints.StartAsync(
                new HostPort("127.0.0.1", endpoints.Address.Port), NullLoggerFactory.Instance));
        Assert.Contains("--metrics-listen", taken.Message);
    }

    [Fact]
    public async Task A_probe_may_send_and_accept_any_media_type()
    {
        await using var endpoints =
            await HealthEndpoints.StartAsync(new HostPort("127.0.0.1", 0), NullLoggerFactory.Instance);
        using var client = new HttpClient { DefaultRequestHeaders = { { "Accept", "text/plain" } } };
        Assert.Equal(
            """{"status":"UP","reasons":[]}""",
            await client.GetStringAsync(new Uri(endpoints.Address, "health/live/")));
        // Send a form body, as "curl -d" does.
        using var form = new FormUrlEncodedContent([]);
        using var drained = await client.PostAsync(new Uri(endpoints.Address, "drain"), form);
        Assert.Equal("""{"drained":false}""", await drained.Content.ReadAsStringAsync());
        Assert.Equal(
            (HttpStatusCode.ServiceUnavailable, "application/json"),
            (drained.StatusCode, drained.Content.Headers.ContentType?.ToString()));
    }

    [Fact]
    public async Task A_node_can_be_drained_and_undrained_and_reports_when_a_restart_is_unsafe()
    {
        await using var cluster = await InProcessCluster.StartedAsync(3);
        await using var endpoints =
            await HealthEndpoints.StartAsync(new HostPort("127.0.0.1", 0), NullLoggerFactory.Instance);
        endpoints.Node = cluster[1].Health;
        Assert.Equal(HttpStatusCode.OK, (await RequestAsync(endpoints, "health/startup")).Status);
        await UntilReadyAsync();
        Assert.Equal(ErrorCode.None, cluster.CreateTopic(1, Topic, replicationFactor: 3).ErrorCode);
        await Wait.UntilAsync(() => IsSafe(endpoints), () => "all can spare node 1");

        // Retry the drain and undrain requests, because the quorum may elect a new leader in the meantime.
        await Wait.UntilAsync(() => TrySetDrained(endpoints, HttpMethod.Post, isDrained: true), () => "it is drained");
        await cluster.WhenMetadataIsAppliedAsync();
        Assert.NotEqual(1, cluster.Describe(1, Topic).LeaderId);
        Assert.DoesNotContain(1, cluster.Describe(1, Topic).IsrNodes);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await RequestAsync(endpoints, "health/ready")).Status);
        await Wait.UntilAsync(
            () => TrySetDrained(endpoints, HttpMethod.Delete, isDrained: false), () => "it takes part again");
        await UntilReadyAsync();
        await cluster.WhenAsync(() => cluster.Describe(1, Topic).IsrNodes.Contains(1), () => "it is in sync again");

        await cluster.StopAsync(3);
        await cluster.WhenAsync(() => !IsSafe(endpoints), () => "node 1 is needed");
        await UntilReadyAsync();

        Task UntilReadyAsync() =>
            Wait.UntilAsync(
                () => RequestAsync(endpoints, "health/ready").GetAwaiter().GetResult().Status == HttpStatusCode.OK,
                () => "it is ready");
    }

    private static bool TrySetDrained(HealthEndpoints endpoints, HttpMethod method, bool isDrained)
    {
        var (status, body) = RequestAsync(endpoints, "drain", method).GetAwaiter().GetResult();
        return status == HttpStatusCode.OK && body!.RootElement.GetProperty("drained").GetBoolean() == isDrained;
    }

    private static bool IsSafe(HealthEndpoints endpoints) =>
        RequestAsync(endpoints, "health/safe-to-restart").GetAwaiter().GetResult().Status == HttpStatusCode.OK;

    private static async Task<(HttpStatusCode Status, JsonDocument? Body)> RequestAsync(
        HealthEndpoints endpoints, string path,
        HttpMethod? method = null)
    {
        using var client = new HttpClient();
        using var request = new HttpRequestMessage(method ?? HttpMethod.Get, new Uri(endpoints.Address, path));
        using var response = await client.SendAsync(request);
        var text = await response.Content.ReadAsStringAsync();
        return (response.StatusCode, text.Length == 0 ? null : JsonDocument.Parse(text));
    }

    private static int[] ParseIds(string list) => [.. list.Split(',').Select(int.Parse)];

    /// <param name="change">
    /// A later change to the partition. If given, broker 1 is also marked for decommissioning.
    /// </param>
    private static MetadataImage CreateImage(int[] replicas, int[] isr, PartitionChangeRecord? change = null)
    {
        var id = Guid.NewGuid();
        var delta = new MetadataDelta(MetadataImage.Empty);
        for (var broker = 1; broker <= 4; broker++)
        {
            delta.Replay(new RegisterBrokerRecord { BrokerId = broker, Fenced = broker == 4 });
        }

        delta.Replay(new TopicRecord { Name = Topic, TopicId = id });
        delta.Replay(new PartitionRecord
        {
            TopicId = id,
            PartitionId = 0,
            Replicas = [.. replicas],
            Isr = [.. isr],
            Leader = isr[0],
        });
        if (change is not null)
        {
            change.TopicId = id;
            change.PartitionId = 0;
            delta.Replay(change);
            delta.Replay(
                new ConfigRecord
                {
                    ResourceType = (sbyte)ConfigResourceType.Broker,
                    ResourceName = "1",
                    Name = OwnBrokerSettings.Decommission,
                    Value = "true"
                });
        }

        return delta.Apply(1, 1);
    }
}
