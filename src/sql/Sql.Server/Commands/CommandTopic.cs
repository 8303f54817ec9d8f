using System.Numerics;
using System.Text;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Http;
using Milena.Model;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Commands;

/// <summary>The single-partition topic that holds every statement, in the order in which all nodes apply them. No record is ever deleted.</summary>
internal sealed partial class CommandTopic(MilenaClient client, string topic, int? replicas, ILogger logger) : IAsyncDisposable
{
    private const int MostReplicas = 3;

    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    private readonly TopicPartition _partition = new(topic, 0);
    private readonly Producer _producer = client.CreateProducer(new ProducerOptions { Linger = TimeSpan.Zero });

    /// <summary>Reads only committed records, because ksqlDB writes to this topic in transactions.</summary>
    private readonly Consumer<string, byte[]> _consumer = client.CreateConsumer<string, byte[]>(
        options: new ConsumerOptions { ReadCommitted = true });

    /// <summary>The end offset at the time when the topic was opened; null before that.</summary>
    private long? _end;

    /// <summary>
    /// Whether all records written before this node started are read. Uses the position, because offsets without a record may
    /// follow the last statement.
    /// </summary>
    public bool IsAtEnd => _consumer.Position(_partition) >= _end;

    /// <summary>Creates the topic if it is missing, and starts to read it. Retries until the cluster answers. Later calls do nothing.</summary>
    public async Task OpenAsync(CancellationToken cancellation)
    {
        for (var tries = 1; _end is null; tries++)
        {
            try
            {
                await CreateAsync(cancellation);
                _consumer.Assign(new Dictionary<TopicPartition, long> { [_partition] = 0 });
                _end = (await _consumer.EndOffsetsAsync([_partition], cancellation))[_partition];
            }
            catch (ClientException e)
            {
                Tell(tries, e);
                await Task.Delay(RetryPause, cancellation);
            }
        }
    }

    /// <summary>
    /// The next records, in order. Retries until the cluster answers. Once <see cref="IsAtEnd"/> is true, also waits for at least one record.
    /// </summary>
    public async Task<IReadOnlyList<ConsumedRecord<string, byte[]>>> NextAsync(CancellationToken cancellation)
    {
        for (var tries = 1; ; tries++)
        {
            try
            {
                return IsAtEnd ? await _consumer.NextBatchAsync(cancellation) : await _consumer.NextOrNoneAsync(cancellation);
            }
            catch (ClientException e)
            {
                Tell(tries, e);
                await Task.Delay(RetryPause, cancellation);
            }
        }
    }

    /// <returns>The offset of the record.</returns>
    /// <exception cref="ClientException">The cluster does not accept the record.</exception>
    /// <exception cref="RefusedException">The record is too large.</exception>
    public async Task<long> WriteAsync(string key, byte[] value, IReadOnlyList<KeyValuePair<string, byte[]?>> headers, CancellationToken cancellation)
    {
        var bytes = Encoding.UTF8.GetByteCount(key) + value.Length + headers.Sum(header => header.Value?.Length ?? 0);
        RecordSize.Check("statement with its plan", bytes);
        var (keys, values) = (Serdes.For<string>(), Serdes.For<byte[]>());
        return (await _producer.SendAsync(topic, key, value, keys, values, headers, partition: 0, cancellation: cancellation)).Offset;
    }

    public async ValueTask DisposeAsync()
    {
        await _consumer.DisposeAsync();
        await _producer.DisposeAsync();
    }

    /// <summary>Logs only attempts 1, 2, 4, 8 and so on, because an error such as a missing right can last for a long time.</summary>
    private void Tell(int tries, ClientException reason)
    {
        if (BitOperations.IsPow2(tries))
        {
            NotReadable(logger, topic, reason.Message);
        }
    }

    private async Task CreateAsync(CancellationToken cancellation)
    {
        var there = await client.Admin.DescribeTopicsAsync([topic], cancellation: cancellation);
        if (there.Errors.Values.FirstOrDefault() is not { } error)
        {
            return;
        }

        if (error.Code != ErrorCode.UnknownTopicOrPartition)
        {
            throw error;
        }

        var brokers = await client.Admin.DescribeClusterAsync(cancellation: cancellation);
        try
        {
            await client.Admin.CreateTopicAsync(
                topic, 1, replicas ?? Math.Min(MostReplicas, brokers.Brokers.Count),
                new Dictionary<string, string> { ["cleanup.policy"] = "delete", ["retention.ms"] = "-1", ["retention.bytes"] = "-1" }, cancellation);
        }
        catch (ClientException e) when (e.Code == ErrorCode.TopicAlreadyExists)
        {
            // Another node has just created the topic.
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "The topic {Topic} with the SQL statements cannot be read, and is tried again: {Reason}")]
    private static partial void NotReadable(ILogger log, string topic, string reason);
}
