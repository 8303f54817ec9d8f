using System.Numerics;
using System.Text;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Http;
using Milena.Model;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Commands;

/// <summary>The topic of one partition that has every statement, in the order that counts for all nodes. Nothing in it is ever deleted.</summary>
internal sealed partial class CommandTopic(MilenaClient client, string topic, int? replicas, ILogger logger) : IAsyncDisposable
{
    private const int MostReplicas = 3;

    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    private readonly TopicPartition _partition = new(topic, 0);
    private readonly Producer _producer = client.CreateProducer(new ProducerOptions { Linger = TimeSpan.Zero });

    /// <summary>ksqlDB writes in transactions.</summary>
    private readonly Consumer<string, byte[]> _consumer = client.CreateConsumer<string, byte[]>(options: new ConsumerOptions { ReadCommitted = true });

    /// <summary>Null until the topic is open.</summary>
    private long? _end;

    /// <summary>Whether all is read that was written before this node started. After the last statement, there may be offsets without a record.</summary>
    public bool IsAtEnd => _consumer.Position(_partition) >= _end;

    /// <summary>Creates the topic where it is missing, and begins to read it, once. Does not give up while the cluster does not answer.</summary>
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

    /// <summary>The next records, in order. Waits for the cluster, and for some records once it <see cref="IsAtEnd"/>.</summary>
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

    /// <returns>The offset that the record has.</returns>
    /// <exception cref="ClientException">The cluster does not take it.</exception>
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

    /// <summary>A right that is missing stays so until it is given: each line comes after twice as many tries as the one before.</summary>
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
                topic, 1, replicas ?? Math.Min(MostReplicas, brokers.Brokers.Count), new Dictionary<string, string> { ["cleanup.policy"] = "delete", ["retention.ms"] = "-1", ["retention.bytes"] = "-1" }, cancellation);
        }
        catch (ClientException e) when (e.Code == ErrorCode.TopicAlreadyExists)
        {
            // Another node was faster.
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "The topic {Topic} with the SQL statements cannot be read, and is tried again: {Reason}")]
    private static partial void NotReadable(ILogger log, string topic, string reason);
}
