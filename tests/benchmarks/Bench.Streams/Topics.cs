using System.IO.Hashing;
using Milena.Client;
using Milena.Model;

namespace Milena.Bench.Streams;

/// <summary>
/// Writes the input topics of a benchmark case and summarizes its output. Every broker gets the same records.
/// </summary>
internal static class Topics
{
    public const int Partitions = 4;

    private const int RecordsPerMillisecond = 10;

    /// <summary>
    /// The first record timestamp. It is recent, so retention does not delete the records, and constant for a day, so
    /// the checksums of two runs can be compared.
    /// </summary>
    private static readonly DateTimeOffset Start = new(DateTime.UtcNow.AddHours(-1).Date);

    public static async Task FillAsync(MilenaClient client, Row row, string input)
    {
        await client.Admin.CreateTopicAsync(input, Partitions);
        await client.Admin.CreateTopicAsync($"{input}-others", Partitions);
        var random = new Random(1);
        var isTable = row.Topology == "table-join";
        for (var i = 0; i < row.Others; i++)
        {
            // A table has every key before the stream begins.
            var key = isTable ? i : random.Next(row.Keys);
            var timestamp = isTable ? Start.AddSeconds(-1) : TimeOf(i);
            await client.PostAsync($"{input}-others", $"key-{key}", ValueOf(i, 100), timestamp: timestamp);
        }

        for (var i = 0; i < row.Records; i++)
        {
            await client.PostAsync(
                input, $"key-{random.Next(row.Keys)}", ValueOf(i, row.ValueBytes), timestamp: TimeOf(i));
        }

        await client.Producer.FlushAsync();
    }

    /// <summary>
    /// Writes a changelog with one count per key, as a previous run of the application would have. Also creates an
    /// empty input topic named after the application.
    /// </summary>
    public static async Task FillChangelogAsync(MilenaClient client, string application, int keys)
    {
        var changelog = $"{application}-counts-changelog";
        await client.Admin.CreateTopicAsync(application, Partitions);
        await client.Admin.CreateTopicAsync($"{application}-out", Partitions);
        await client.Admin.CreateTopicAsync(
            changelog, Partitions, configs: new Dictionary<string, string> { ["cleanup.policy"] = "compact" });
        for (var i = 0L; i < keys; i++)
        {
            // A prime step visits each key once, and not in their order, which RocksDB would write faster.
            var key = i * 1_000_003 % keys;
            await client.PostAsync(changelog, $"key-{key}", key + 1, timestamp: Start);
        }

        await client.Producer.FlushAsync();
    }

    /// <summary>The number and a checksum of a topic's keys, values and timestamps, whatever their order.</summary>
    /// <param name="isTable">Whether only the last record of each key counts.</param>
    public static async Task<string> SummarizeAsync(MilenaClient client, string topic, bool isTable)
    {
        await using var consumer = client.CreateConsumer<byte[], byte[]>(
            null, new ConsumerOptions { ReadCommitted = true });
        var ends = await consumer.EndOffsetsAsync(
            Enumerable.Range(0, Partitions).Select(partition => new TopicPartition(topic, partition)));
        consumer.Assign(ends.ToDictionary(end => end.Key, _ => 0L));
        var hashes = new Dictionary<ulong, ulong>();
        while (ends.Any(end => consumer.Position(end.Key) < end.Value))
        {
            using var timeout = new CancellationTokenSource(TimeSpan.FromMilliseconds(200));
            try
            {
                foreach (var record in await consumer.NextBatchAsync(timeout.Token))
                {
                    var key = XxHash3.HashToUInt64(record.Key);
                    hashes[isTable ? key : (ulong)hashes.Count] =
                        XxHash3.HashToUInt64(record.Value, (long)key + record.Timestamp.ToUnixTimeMilliseconds());
                }
            }
            catch (OperationCanceledException)
            {
                // The last offsets may be the markers of transactions, so look at the positions again.
            }
        }

        return $"{hashes.Count} results with the checksum {hashes.Values.Aggregate(0UL, (sum, hash) => unchecked(sum + hash)):x}";
    }

    /// <summary>Deletes all topics of a row.</summary>
    public static async Task DeleteAsync(MilenaClient client, string prefix) => await client.Admin.DeleteTopicsAsync(
        [
            .. (await client.Admin.ListTopicsAsync())
                .Select(topic => topic.Name)
                .Where(name => name.StartsWith(prefix, StringComparison.Ordinal)),
        ]);

    private static DateTimeOffset TimeOf(int record) => Start.AddMilliseconds(record / RecordsPerMillisecond);

    private static string ValueOf(int record, int bytes) =>
        $"{(record % 5 == 0 ? "RED" : "BLU")}:{record % 10_000:0000}".PadRight(bytes, 'x');
}
