using System.Collections.Immutable;
using Milena.Broker;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;
using Milena.Security.Quotas;
using Milena.Support;

namespace Milena.MultiNode.Tests.Access;

/// <summary>Tests how requests count against client quotas, and the responses when a quota is exceeded.</summary>
public sealed class QuotaTests : IDisposable
{
    private const string Topic = "topic";
    private static readonly Principal Alice = Principal.User("alice");
    private static readonly Principal Bob = Principal.User("bob");

    private readonly LoneBroker _broker = new(
        AllowAllAuthorizer.Instance,
        [Quota("producer_byte_rate", 1), Quota("request_percentage", 10_000), Quota("controller_mutation_rate", 1)],
        Topic);

    public void Dispose() => _broker.Dispose();

    [Fact]
    public async Task A_producer_over_its_quota_gets_a_throttle_time_and_its_connection_is_paused()
    {
        var (client, response) = await RequestAsync<ProduceResponse>(
            Alice, ApiKey.Produce, 12, CreateProduceRequest(acks: -1));
        Assert.Equal((Batches.Plain().Length - 10) * 1000, response!.ThrottleTimeMs);
        Assert.True(client.Throttle.WasPaused);

        // Another user has no quota.
        (client, response) = await RequestAsync<ProduceResponse>(
            Bob, ApiKey.Produce, 12, CreateProduceRequest(acks: -1));
        Assert.Equal((0, false), (response!.ThrottleTimeMs, client.Throttle.WasPaused));
    }

    [Fact]
    public async Task A_producer_with_acks_0_is_also_throttled()
    {
        var quotas = ImmutableDictionary<QuotaEntity, ImmutableSortedDictionary<string, double>>.Empty
            .Add(new(new(Alice.Name), null, null), ImmutableSortedDictionary<string, double>.Empty.Add(
                QuotaKeys.ProducerByteRate, 1));
        var dispatcher = new RequestDispatcher(
            [new Silent()],
            AllowAllAuthorizer.Instance,
            new(new ClientQuotas(() => quotas, TimeSpan.FromSeconds(10), TimeProvider.System)));
        var (client, response) = await RequestAsync<ProduceResponse>(
            dispatcher, Alice, ApiKey.Produce, 12, CreateProduceRequest(acks: 0));
        Assert.Null(response);
        Assert.True(client.Throttle.WasPaused);
    }

    [Fact]
    public async Task CreateTopics_over_the_quota_is_rejected_in_version_7_and_only_throttled_in_version_5()
    {
        var (_, strict) = await RequestAsync<CreateTopicsResponse>(
            Alice, ApiKey.CreateTopics, 7, BuildCreateTopicsRequest("a", "b"));
        // Topic "a" passes the quota check, and then fails because the test broker has no controller.
        Assert.Equal([("a", ErrorCode.NotController), ("b", ErrorCode.ThrottlingQuotaExceeded)], Errors(strict!));
        Assert.InRange(strict!.ThrottleTimeMs, 1, 89_000);
        var (client, old) = await RequestAsync<CreateTopicsResponse>(
            Alice, ApiKey.CreateTopics, 5, BuildCreateTopicsRequest("c"));
        Assert.Equal([("c", ErrorCode.NotController)], Errors(old!));
        Assert.InRange(old!.ThrottleTimeMs, 1, 189_000);
        Assert.True(client.Throttle.WasPaused);

        static IEnumerable<(string, ErrorCode)> Errors(CreateTopicsResponse response) =>
            response.Topics.Select(topic => (topic.Name, topic.ErrorCode));
    }

    private static ProduceRequest CreateProduceRequest(short acks) =>
        new()
        {
            Acks = acks,
            TopicData = [new() { Name = Topic, PartitionData = [new() { Records = new Records(Batches.Plain()) }] }],
        };

    private static CreateTopicsRequest BuildCreateTopicsRequest(params string[] names) =>
        new()
        {
            Topics =
            [
                .. names.Select(
                    name => new CreateTopicsRequest.CreatableTopic
                    {
                        Name = name,
                        NumPartitions = 100,
                        ReplicationFactor = 1,
                    }),
            ]
        };

    private static ClientQuotaRecord Quota(string key, double value) =>
        new() { Entity = [new() { EntityType = "user", EntityName = Alice.Name }], Key = key, Value = value };

    private Task<(ClientConnection Client, TResponse? Response)> RequestAsync<TResponse>(
        Principal user, ApiKey key, short version, IRequestMessage request)
        where TResponse : class, IResponseMessage =>
            RequestAsync<TResponse>(_broker.Dispatcher, user, key, version, request);

    private static async Task<(ClientConnection Client, TResponse? Response)> RequestAsync<TResponse>(
        RequestDispatcher dispatcher, Principal user, ApiKey key, short version, IRequestMessage request)
        where TResponse : class, IResponseMessage
    {
        var client = new ClientConnection("test", "PLAINTEXT", "10.0.0.1", default) { Principal = user };
        var response = await dispatcher.DispatchAsync(
            new RequestContext(client, (short)key, version, 1, "app"), request)
            .AsTask()
            .InTime();
        return (client, (TResponse?)response);
    }

    /// <summary>Accepts records and sends no response.</summary>
    private sealed class Silent() : ApiHandler<ProduceRequest>(ApiKey.Produce, new(3, 12), [])
    {
        protected override ValueTask<IResponseMessage?> HandleAsync(RequestContext context, ProduceRequest request) =>
            ValueTask.FromResult<IResponseMessage?>(null);
    }
}
