using System.Globalization;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Compatibility.Tests.Differential;

/// <summary>One side of a comparison of effects.</summary>
public sealed class ObservedBroker(int port, int processId) : IDisposable
{
    /// <summary>A connection without a quota.</summary>
    public Session Admin { get; } = new("127.0.0.1", port);

    /// <summary>
    /// What the process has read so far, as Linux counts it. Bytes that it sends straight from a file count too.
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

    /// <summary>Sends a request on a new connection, which no earlier throttle time holds back.</summary>
    public T SendAs<T>(string clientId, ApiKey key, short version, IRequestMessage request)
    {
        using var client = Connect(clientId);
        return (T)client.Ask(key, version, request)!;
    }

    /// <summary>Appends copies of a batch to the partitions in turn.</summary>
    public void Append(string topic, int partitions, byte[] batch, int count)
    {
        Admin.Topic(topic, partitions);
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
    /// Kafka describes a change before it applies it. It may apply the first of these topics in the same step as the
    /// change, but not the second.
    /// </summary>
    private void AwaitMetadata()
    {
        Admin.Topic($"barrier-{Guid.NewGuid():N}");
        Admin.Topic($"barrier-{Guid.NewGuid():N}");
    }
}
