using System.Diagnostics;
using System.Globalization;
using Milena.Model;
using Milena.ObjectStorage;
using Milena.Protocol;
using Milena.Support;
using Milena.Testing;
using Milena.Tier;

namespace Milena.Benchmarks;

/// <summary>
/// Compares fetching records that exist only in tiered storage with reading the same objects directly from the store,
/// with one request per object.
/// </summary>
internal static class TieredReads
{
    public const string Name = "tiered-reads";

    private const string Topic = "tiered";
    private const int SegmentBytes = 32 << 20;
    private const int RecordBytes = 10 << 10;

    /// <summary>The records total four times the node's cache, so a repetition gets no hits from the last.</summary>
    private const int Records = (256 << 20) / RecordBytes;

    /// <param name="arguments">
    /// The URL of an S3 server and an empty bucket there; without them, a temporary folder is the store.
    /// </param>
    public static async Task RunAsync(string[] arguments)
    {
        var folder = Directory.CreateTempSubdirectory("milena-tier-");
        var settings = new Dictionary<string, string>
        {
            ["remote.log.storage.system.enable"] = "true",
            ["milena.tier.url"] = arguments is [_, var name] ? $"s3://{name}" : new Uri(folder.FullName).AbsoluteUri,
            ["remote.log.manager.task.interval.ms"] = "50",
            ["log.retention.check.interval.ms"] = "50",
        };
        if (arguments is [var server, _])
        {
            settings["milena.tier.store.url"] = server;
        }

        using ITierStore store = arguments is [var url, var bucket]
            ? new BucketTierStore(new S3Bucket(
                new S3Settings { Bucket = bucket, Prefix = "", Url = url },
                new S3SettingNames("BUCKET", "URL", "AWS_REGION", "set AWS_PROFILE")))
            : new FolderTierStore(folder.FullName);
        try
        {
            await MeasureAsync(store, settings);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static async Task MeasureAsync(ITierStore store, Dictionary<string, string> settings)
    {
        var topic = new Dictionary<string, string>
        {
            ["remote.storage.enable"] = "true",
            ["local.retention.ms"] = "3600000",
            ["segment.bytes"] = $"{SegmentBytes}",
        };
        await using var broker = await MilenaTestBroker.StartAsync(
            new TestBrokerOptions
            {
                Settings = settings,
                Topics = [new TestTopic(Topic, Partitions: 1) { Settings = topic }],
            });
        var value = new byte[RecordBytes];
        await Task.WhenAll(
            Enumerable.Range(0, Records).Select(_ => broker.Client.SendAsync(Topic, "", value).AsTask()));
        broker.Clock.Advance(TimeSpan.FromHours(2));
        using var client = new WireClient(
            "127.0.0.1", int.Parse(broker.BootstrapServers.Split(':')[^1], CultureInfo.InvariantCulture));
        Wait.Until(() => ReadLocalLogStartOffset(client) == Records, () => "all records to leave the node's disk");
        var objects = (await store.ListAsync("", CancellationToken.None))
            .Where(storedObject => storedObject.Name.EndsWith(".log", StringComparison.Ordinal)).ToList();
        var buffer = new byte[objects.Max(storedObject => storedObject.Size)];
        var megabytes = objects.Sum(storedObject => storedObject.Size) / 1e6;
        Console.WriteLine($"{"store MB/s",12}{"fetch MB/s",12}{"ratio",8}");
        for (var turn = 0; turn < 5; turn++)
        {
            var watch = Stopwatch.StartNew();
            foreach (var storedObject in objects)
            {
                await store.ReadAsync(
                    storedObject.Name, 0, buffer.AsMemory(0, (int)storedObject.Size), CancellationToken.None);
            }

            var storeThroughput = megabytes / watch.Elapsed.TotalSeconds;
            watch.Restart();
            for (long offset = 0; offset < Records;)
            {
                offset = Fetch(client, offset);
            }

            var fetchThroughput = megabytes / watch.Elapsed.TotalSeconds;
            Console.WriteLine(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"{storeThroughput,12:N0}{fetchThroughput,12:N0}{fetchThroughput / storeThroughput,8:F2}"));
        }
    }

    /// <returns>The offset behind the last whole batch.</returns>
    private static long Fetch(WireClient client, long offset)
    {
        var request = new FetchRequest
        {
            ReplicaId = -1,
            MaxWaitMs = 500,
            MinBytes = 1,
            MaxBytes = 50 << 20,
            Topics =
            [
                new()
                {
                    Topic = Topic,
                    Partitions = [new() { CurrentLeaderEpoch = -1, FetchOffset = offset, PartitionMaxBytes = 1 << 20 }],
                },
            ],
        };
        var response = ((FetchResponse)client.Ask(ApiKey.Fetch, 11, request)!).Responses[0].Partitions[0];
        if (response.ErrorCode != ErrorCode.None)
        {
            throw new IOException($"Fetch: {response.ErrorCode}");
        }

        var batches = response.Records.Memory.Span;
        while (RecordBatchHeader.TryRead(batches, out var header) == ErrorCode.None
            && header.SizeInBytes <= batches.Length)
        {
            offset = header.NextOffset;
            batches = batches[header.SizeInBytes..];
        }

        return offset;
    }

    private static long ReadLocalLogStartOffset(WireClient client)
    {
        const long earliestLocal = -4;
        var request = new ListOffsetsRequest
        {
            ReplicaId = -1,
            Topics =
            [
                new() { Name = Topic, Partitions = [new() { CurrentLeaderEpoch = -1, Timestamp = earliestLocal }] },
            ],
        };
        return ((ListOffsetsResponse)client.Ask(ApiKey.ListOffsets, 8, request)!).Topics[0].Partitions[0].Offset;
    }
}
