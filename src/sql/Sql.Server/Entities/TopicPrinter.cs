using System.Runtime.CompilerServices;
using Milena.Client;
using Milena.Model;
using Milena.Schemas;
using Milena.Sql.Parsing;

namespace Milena.Sql.Server.Entities;

/// <summary>Serves PRINT: streams the records of a topic as lines.</summary>
/// <param name="registry">Null if there is no schema registry.</param>
internal sealed class TopicPrinter(MilenaClient client, ISchemaRegistry? registry)
{
    /// <summary>Finds the topic and the offsets to start at, and returns the lines.</summary>
    /// <returns>
    /// Lines in record order, up to the statement's limit. A line that names formats comes before the records that it
    /// applies to.
    /// </returns>
    /// <exception cref="SqlException">There is no such topic.</exception>
    /// <exception cref="ClientException">The cluster does not respond.</exception>
    public async Task<IAsyncEnumerable<string>> PrintAsync(
        PrintTopic print, Func<string, bool> maySee, CancellationToken cancellation = default)
    {
        IReadOnlyDictionary<int, FoundOffset> foundOffsets;
        try
        {
            var start = print.FromBeginning ? OffsetSpec.Earliest : OffsetSpec.Latest;
            foundOffsets = await client.Admin.ListOffsetsAsync(print.Topic, start, cancellation: cancellation);
        }
        catch (ClientException e) when (e.Code is ErrorCode.UnknownTopicOrPartition or ErrorCode.InvalidTopicException)
        {
            throw await CreateUnknownTopicErrorAsync(print.Topic, maySee, cancellation);
        }

        var startOffsets = foundOffsets.ToDictionary(
            found => new TopicPartition(print.Topic, found.Key), found => found.Value.Offset ?? 0);
        return FormatLinesAsync(print, ConsumeBatchesAsync(startOffsets, cancellation), registry, cancellation);
    }

    /// <param name="batches">The batches of records, in the order in which they are consumed.</param>
    internal static async IAsyncEnumerable<string> FormatLinesAsync(
        PrintTopic print, IAsyncEnumerable<IReadOnlyList<PrintedRecord>> batches, ISchemaRegistry? registry,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        var remaining = print.Limit ?? int.MaxValue;
        if (remaining <= 0)
        {
            yield break;
        }

        var printer = new RecordPrinter(registry);
        var recordIndex = 0L;
        await foreach (var batch in batches.WithCancellation(cancellation))
        {
            var lines = await printer.PrintAsync(batch, cancellation);
            foreach (var format in printer.ReportChangedFormats())
            {
                yield return format;
            }

            foreach (var line in lines)
            {
                var isSampled = recordIndex % print.Interval == 0;
                recordIndex++;
                if (!isSampled)
                {
                    continue;
                }

                yield return line;
                remaining--;
                if (remaining == 0)
                {
                    yield break;
                }
            }
        }
    }

    private async IAsyncEnumerable<IReadOnlyList<PrintedRecord>> ConsumeBatchesAsync(
        IReadOnlyDictionary<TopicPartition, long> startOffsets, [EnumeratorCancellation] CancellationToken cancellation)
    {
        await using var consumer = client.CreateConsumer<byte[], byte[]>();
        consumer.Assign(startOffsets);
        while (true)
        {
            var batch = await consumer.NextBatchAsync(cancellation);
            yield return
                [
                    .. batch.Select(
                        record => new PrintedRecord(record.Partition, record.Timestamp, record.Key, record.Value)),
                ];
        }
    }

    private async Task<SqlException> CreateUnknownTopicErrorAsync(
        string name, Func<string, bool> maySee, CancellationToken cancellation)
    {
        var similar = (await client.Admin.ListTopicsAsync(includeInternal: true, cancellation))
            .Where(other => other.Name.Equals(name, StringComparison.OrdinalIgnoreCase) && maySee(other.Name))
            .Select(other => $"\n\tprint {other.Name};")
            .ToList();
        var hint = similar.Count == 0 ? "" : "\nDid you mean:" + string.Concat(similar);
        return new SqlException(
            $"There is no topic '{name}' that this user may see. Upper and lower case differ in the names of "
                + $"topics.{hint}");
    }
}
