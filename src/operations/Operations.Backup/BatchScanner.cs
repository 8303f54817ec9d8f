using System.Runtime.CompilerServices;
using Milena.Client;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Operations.Backup;

/// <summary>Reads a partition's batch headers, which show what a consumer does not: producers and markers.</summary>
internal sealed class BatchScanner(AdminClient admin, TopicPartition partition, Guid topicId)
{
    private const int FetchBytes = 1 << 20;
    private const int MaxWaitMs = 500;

    /// <summary>Finds the transactional batches in a span that no marker within the span ends.</summary>
    /// <returns>Their offsets, by producer id.</returns>
    public async Task<Dictionary<long, List<OffsetSpan>>> FindOpenTransactionsAsync(
        OffsetSpan span, CancellationToken cancellation)
    {
        var open = new Dictionary<long, List<OffsetSpan>>();
        await foreach (var batch in ReadHeadersAsync(span, cancellation).ConfigureAwait(false))
        {
            if (batch.IsControl)
            {
                open.Remove(batch.ProducerId);
            }
            else if (batch.IsTransactional)
            {
                open.TryAdd(batch.ProducerId, []);
                AddBatch(open[batch.ProducerId], batch);
            }
        }

        return open;
    }

    /// <summary>Whether each offset of a span still has its record or marker.</summary>
    public async Task<bool> IsCompleteAsync(OffsetSpan span, CancellationToken cancellation)
    {
        var next = span.Start;
        await foreach (var batch in ReadHeadersAsync(span, cancellation).ConfigureAwait(false))
        {
            if (batch.BaseOffset > next || batch.RecordCount <= batch.LastOffsetDelta)
            {
                return false;
            }

            next = batch.NextOffset;
        }

        return next >= span.End;
    }

    private static void AddBatch(List<OffsetSpan> spans, RecordBatchHeader batch)
    {
        if (spans is [.., var last] && last.End == batch.BaseOffset)
        {
            spans[^1] = last with { End = batch.NextOffset };
        }
        else
        {
            spans.Add(new OffsetSpan(batch.BaseOffset, batch.NextOffset));
        }
    }

    private async IAsyncEnumerable<RecordBatchHeader> ReadHeadersAsync(
        OffsetSpan span, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var next = span.Start;
        while (next < span.End)
        {
            var fetched = await FetchHeadersAsync(next, cancellation).ConfigureAwait(false);
            if (fetched.Errors.GetValueOrDefault(partition)?.Code == ErrorCode.OffsetOutOfRange)
            {
                var starts = await admin
                    .FindOffsetsAsync([partition], OffsetSpec.Earliest, readCommitted: false, cancellation)
                    .ConfigureAwait(false);
                if (starts.GetValueOrDefault(partition) > next)
                {
                    next = starts[partition];
                    continue;
                }
            }

            // Records in the formats before Kafka 0.11 have no such headers, and no transactions.
            var batches = fetched[partition];
            if (batches.Count == 0)
            {
                yield break;
            }

            foreach (var batch in batches.Where(batch => batch.BaseOffset < span.End))
            {
                yield return batch;
            }

            next = batches[^1].NextOffset;
        }
    }

    private Task<Results<TopicPartition, List<RecordBatchHeader>>> FetchHeadersAsync(
        long offset, CancellationToken cancellation) =>
        admin.Calls.ForEachAsync<TopicPartition, List<RecordBatchHeader>>(
            "read the batches of",
            [partition],
            admin.Calls.Routes.Leader<TopicPartition>(partition => partition),
            async request =>
            {
                var response = await request.RequestAsync(CreateFetch(offset)).ConfigureAwait(false);
                var data = response.Responses.SelectMany(topic => topic.Partitions).FirstOrDefault();
                var bytes = data?.Records.Memory ?? default;
                var error = data?.ErrorCode ?? response.ErrorCode;
                if (error == ErrorCode.None && bytes.IsEmpty)
                {
                    // A quota holds the records back, or a new leader's high watermark lags. This error is retried.
                    error = ErrorCode.OffsetNotAvailable;
                }

                request.SetResult(partition, error, message: null, ParseHeaders(bytes.Span, offset));
            },
            cancellation);

    private FetchRequest CreateFetch(long offset) => new()
    {
        MaxWaitMs = MaxWaitMs,
        MinBytes = 1,
        MaxBytes = FetchBytes,
        Topics =
        [
            new()
            {
                Topic = partition.Topic,
                TopicId = topicId,
                Partitions =
                    [new() { Partition = partition.Partition, FetchOffset = offset, PartitionMaxBytes = FetchBytes }],
            },
        ],
    };

    private static List<RecordBatchHeader> ParseHeaders(ReadOnlySpan<byte> bytes, long from)
    {
        var headers = new List<RecordBatchHeader>();
        while (RecordBatchHeader.TryRead(bytes, out var header) == ErrorCode.None)
        {
            if (header.NextOffset > from)
            {
                headers.Add(header);
            }

            // A response may end in the middle of a batch.
            bytes = bytes[Math.Min(header.SizeInBytes, bytes.Length)..];
        }

        return headers;
    }
}
