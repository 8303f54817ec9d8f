using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>Reads one partition as a <c>read_committed</c> consumer does.</summary>
internal sealed class PartitionReader(BrokerRoute route, SimulatedPartition partition)
{
    private const sbyte ReadCommitted = 1;
    private const int MaxWaitMs = 300;
    private const int MaxBytes = 16 << 10;

    /// <summary>The last stable offset in the last response; null before the first.</summary>
    private long? _endOffset;

    /// <summary>The next offset to read.</summary>
    public long Position { get; set; }

    /// <summary>Reads up to the end that the broker reports. That is the log's end only in a quiet cluster.</summary>
    public async Task<List<StoredRecord>> ReadToEndAsync()
    {
        _endOffset = null;
        List<StoredRecord> records = [];
        while (_endOffset is null || Position < _endOffset)
        {
            records.AddRange(await FetchOnceAsync());
        }

        return records;
    }

    /// <returns>No records if the fetch has failed.</returns>
    public async Task<List<StoredRecord>> FetchOnceAsync()
    {
        var response = await route.TrySendAsync(
            CreateRequest(), ErrorOf, ErrorCode.OffsetOutOfRange, ErrorCode.CorruptMessage);
        if (response is null)
        {
            return [];
        }

        var result = response.Responses[0].Partitions[0];
        if (result.ErrorCode != ErrorCode.None)
        {
            // A replica that lags or is damaged responds so. If it lasts, the run fails for lack of progress.
            await route.BackOffAsync($"a fetch of {partition} at {Position}: {result.ErrorCode}");
            return [];
        }

        _endOffset = result.LastStableOffset;
        return TakeCommittedRecords(result);
    }

    private static ErrorCode ErrorOf(FetchResponse response) =>
        response.ErrorCode == ErrorCode.None ? response.Responses[0].Partitions[0].ErrorCode : response.ErrorCode;

    private List<StoredRecord> TakeCommittedRecords(FetchResponse.PartitionData result)
    {
        List<StoredRecord> records = [];
        var openAborted = result.AbortedTransactions ?? [];
        foreach (var batch in StoredBatch.ParseAll(result.Records.Memory.Span))
        {
            var header = batch.Header;
            var aborted = openAborted.Find(
                transaction => transaction.ProducerId == header.ProducerId
                    && transaction.FirstOffset <= header.LastOffset);
            if (batch.IsAbortMarker && aborted is not null)
            {
                openAborted.Remove(aborted);
            }

            var isAborted = header.IsTransactional && aborted is not null;
            if (!header.IsControl && !isAborted)
            {
                records.AddRange(batch.Records.Where(record => record.Offset >= Position));
            }

            Position = Math.Max(Position, header.NextOffset);
        }

        return records;
    }

    private FetchRequest CreateRequest() => new()
    {
        MaxWaitMs = MaxWaitMs,
        MinBytes = 1,
        IsolationLevel = ReadCommitted,
        Topics =
        [
            new()
            {
                TopicId = partition.TopicId,
                Partitions =
                    [new() { Partition = partition.Index, FetchOffset = Position, PartitionMaxBytes = MaxBytes }],
            },
        ],
    };
}
