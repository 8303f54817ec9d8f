using System.Globalization;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Support;

/// <summary>The first partition of a topic, written and read as whole batches at whichever broker leads it.</summary>
/// <param name="servers">All brokers, with commas in between. Some may be down.</param>
public sealed class WireLog(string servers, string topic)
{
    /// <summary>Returns the first response that producers do not retry.</summary>
    public ProduceResponse.PartitionProduceResponse Produce(byte[] batch)
    {
        var request = new ProduceRequest
        {
            Acks = -1,
            TimeoutMs = (int)Wait.Timeout.TotalMilliseconds,
            TopicData = [new() { Name = topic, PartitionData = [new() { Index = 0, Records = new Records(batch) }] }],
        };
        return RequestFromLeader(
            client => (client.Ask(ApiKey.Produce, 9, request) as ProduceResponse)?.Responses[0].PartitionResponses[0],
            response => response.ErrorCode);
    }

    /// <returns>The batch's offset.</returns>
    public long Append(byte[] batch)
    {
        var response = Produce(batch);
        if (response.ErrorCode != ErrorCode.None)
        {
            throw new InvalidOperationException(
                $"{topic} refuses a batch with {response.ErrorCode}: {response.ErrorMessage}");
        }

        return response.BaseOffset;
    }

    public FetchResponse.PartitionData Fetch(long offset, bool committed = false)
    {
        var request = new FetchRequest
        {
            IsolationLevel = (sbyte)(committed ? 1 : 0),
            Topics =
            [
                new() { Topic = topic, Partitions = [new() { FetchOffset = offset, PartitionMaxBytes = 8 << 20 }] },
            ],
        };
        return RequestFromLeader(
            client => (client.Ask(ApiKey.Fetch, 10, request) as FetchResponse)?.Responses[0].Partitions[0],
            response => response.ErrorCode);
    }

    /// <summary>The committed batches from an offset on, without their leader epochs.</summary>
    public List<byte[]> Read(long offset = 0)
    {
        var batches = new List<byte[]>();
        while (Fetch(offset) is { Records.IsEmpty: false } data)
        {
            for (var rest = data.Records.Memory.Span;
                RecordBatchHeader.TryRead(rest, out var header) == ErrorCode.None && header.SizeInBytes <= rest.Length;
                rest = rest[header.SizeInBytes..])
            {
                batches.Add(rest[..header.SizeInBytes].ToArray());
                RecordBatchHeader.SetLeaderEpoch(batches[^1], 0);
                offset = header.NextOffset;
            }
        }

        return batches;
    }

    /// <summary>As <see cref="Read"/>, in a form that is quick to compare and shows where two logs differ.</summary>
    public List<string> Digest(long offset = 0) => Read(offset).ConvertAll(batch =>
    {
        RecordBatchHeader.TryRead(batch, out var header);
        return $"{header} {RecordBatchHeader.ComputeCrc(batch)}";
    });

    /// <summary>What a reader of committed records receives: where to stop, and what to skip.</summary>
    public string Transactions(long offset = 0)
    {
        var data = Fetch(offset, committed: true);
        var aborted = data.AbortedTransactions!.Select(transaction => transaction.FirstOffset).Order();
        return $"stable to {data.LastStableOffset}, aborted from {string.Join(' ', aborted)}";
    }

    private T RequestFromLeader<T>(Func<WireClient, T?> ask, Func<T, ErrorCode> errorOf)
        where T : class
    {
        var result = default(T);
        var last = "no broker responds";
        Wait.Until(() => servers.Split(',').Any(TryRequest), () => $"a leader of {topic}; {last}");
        return result!;

        bool TryRequest(string server)
        {
            try
            {
                using var client =
                    new WireClient(server.Split(':')[0], int.Parse(server.Split(':')[1], CultureInfo.InvariantCulture));
                result = ask(client);
            }
            catch (Exception e) when (e is IOException or System.Net.Sockets.SocketException)
            {
                last = e.Message;
                return false;
            }

            last = result is null ? "the connection was closed" : errorOf(result).ToString();
            return result is not null
                && errorOf(result) is not (ErrorCode.NotLeaderOrFollower or ErrorCode.UnknownTopicOrPartition
                    or ErrorCode.NotEnoughReplicas or ErrorCode.NotEnoughReplicasAfterAppend);
        }
    }
}
