using System.Globalization;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Compatibility.Tests.Differential;

/// <summary>A Kafka or Milena broker on which a test runs an experiment and measures the effect.</summary>
public sealed class ObservedBroker(int port, int processId) : IDisposable
{
    /// <summary>A connection without a quota.</summary>
    public Session Admin { get; } = new("127.0.0.1", port);

    /// <summary>
    /// The total bytes that the process has read, as Linux reports them. Includes bytes sent directly from files.
    /// </summary>
    public long BytesRead =>
        long.Parse(File.ReadLines($"/proc/{processId}/io").First().Split(' ')[1], CultureInfo.InvariantCulture);

    public static ProduceRequest CreateProduce(string topic, int partition, byte[] batch) => new()
    {
        Acks = -1,
        TimeoutMs = 60_000,
        TopicData =
        [
            new() { Name = topic, PartitionData = [new() { Index = partition, Records = new Records(batch) }] },
        ],
    };

    public WireClient Connect(string clientId) => new("127.0.0.1", port) { ClientId = clientId };

    /// <summary>Sends a request on a new connection, so that an earlier throttle time does not delay it.</summary>
    public T SendAs<T>(string clientId, ApiKey key, short version, IRequestMessage request)
    {
        using var client = Connect(clientId);
        return (T)client.Ask(key, version, request)!;
    }

    /// <summary>Appends copies of a batch to the partitions in turn.</summary>
    public void Append(string topic, int partitions, byte[] batch, int count)
    {
        Admin.EnsureTopic(topic, partitions);
        for (var index = 0; index < count; index++)
        {
            var response = Admin.Prepare<ProduceResponse>(
                ApiKey.Produce, 12, CreateProduce(topic, index % partitions, batch));
            Assert.Equal(ErrorCode.None, response.Responses[0].PartitionResponses[0].ErrorCode);
        }
    }

    /// <param name="value">Null removes the quota.</param>
    public void SetQuota(string name, string key, double? value, string entityType = "client-id")
    {
        var response = Admin.Prepare<AlterClientQuotasResponse>(
            ApiKey.AlterClientQuotas, 1, new AlterClientQuotasRequest
            {
                Entries =
                [
                    new()
                    {
                        Entity = [new() { EntityType = entityType, EntityName = name }],
                        Ops = [new() { Key = key, Value = value ?? 0, Remove = value is null }],
                    },
                ],
            });
        Assert.Equal(ErrorCode.None, response.Entries[0].ErrorCode);
        AwaitMetadata();
    }

    public void Configure(sbyte resourceType, string resource, string name, string value)
    {
        var response = Admin.Prepare<IncrementalAlterConfigsResponse>(
            ApiKey.IncrementalAlterConfigs, 1, new IncrementalAlterConfigsRequest
            {
                Resources =
                [
                    new()
                    {
                        ResourceType = resourceType,
                        ResourceName = resource,
                        Configs = [new() { Name = name, Value = value }],
                    },
                ],
            });
        Assert.Equal(ErrorCode.None, response.Responses[0].ErrorCode);
        AwaitMetadata();
    }

    public void Dispose() => Admin.Dispose();

    /// <summary>
    /// Waits until the last change is in effect. Describing the change is not enough, because Kafka reports it before
    /// applying it. Two new topics serve as a barrier: Kafka may apply the first in the same step as the change, but
    /// applies the second only afterwards.
    /// </summary>
    private void AwaitMetadata()
    {
        Admin.EnsureTopic($"barrier-{Guid.NewGuid():N}");
        Admin.EnsureTopic($"barrier-{Guid.NewGuid():N}");
    }
}
