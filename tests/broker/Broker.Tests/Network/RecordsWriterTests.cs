using Milena.Network;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Broker.Tests.Network;

/// <summary>Tests both ways of sending records: directly from their file, and copied through a buffer.</summary>
public class RecordsWriterTests : SocketTest
{
    /// <summary>The last version whose response header has no tagged fields.</summary>
    private const short FetchVersion = 11;

    private const int LargeBatches = 48;
    private const int LargeBatchBytes = 1_000_000;

    private static readonly FetchRequest AnyRequest = new();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Set", "Full")]
    public async Task Responses_contain_the_segment_bytes_in_order_with_and_without_zero_copy(bool fromFile)
    {
        using var log = new LogOnDisk(batches: 200, batchBytes: 30_000, segmentBytes: 1_000_000);
        await using var server = await StartServerAsync();
        using var client = server.Connect();
        (long Offset, int MaxBytes)[][] responses =
        [
            [(0, int.MaxValue), (5, 100), (60, 128 * 1024 - 1), (61, 128 * 1024), (150, 700_001), (398, 1)],
            [(7, 1)],
            [(200, int.MaxValue), (300, int.MaxValue)],
        ];
        for (var id = 0; id < responses.Length; id++)
        {
            client.Send(ApiKey.Fetch, FetchVersion, id, AnyRequest);
        }

        await server.Dispatcher.WaitForRequestsAsync(responses.Length);
        var sources = responses.Select(
            response => response.Select(part => new Watched(log.Read(part.Offset, part.MaxBytes), fromFile)).ToArray())
            .ToArray();
        for (var id = responses.Length - 1; id >= 0; id--)
        {
            server.Dispatcher.Respond(id, LogOnDisk.CreateFetchResponse(sources[id]));
        }

        for (var id = 0; id < responses.Length; id++)
        {
            var frame = await client.ReadFrameAsync();
            Assert.Equal(id, RawClient.CorrelationIdOf(frame));
            log.AssertRecordsMatch(responses[id], Decode(frame));
            foreach (var source in sources[id])
            {
                await source.WaitUntilDisposedAsync();
            }
        }

        var large = sources.SelectMany(source => source).Where(source => source.Length > 500_000).ToList();
        Assert.True(large.Count >= 3);
        Assert.All(large, source => Assert.True(
            fromFile && OperatingSystem.IsLinux()
                ? source.BytesRead < source.Length / 4
                : source.BytesRead == source.Length,
            $"{source.BytesRead} of {source.Length} bytes were read"));
    }

    [Theory]
    [InlineData(60_000, true)]
    [InlineData(60_000, false)]
    [InlineData(600_000, false)]
    public async Task Uncached_records_are_read_on_a_dedicated_disk_thread(int bytes, bool showsFile)
    {
        using var log = new LogOnDisk(batches: 1, batchBytes: bytes, segmentBytes: 1 << 30);
        await using var server = await StartServerAsync();
        using var client = server.Connect();
        var expected = log.BytesOf(0);
        log.EvictFromMemory();
        var records = new Watched(log.Read(0), showsFile);
        await FetchAsync(server, client, 1, records);
        Assert.Equal(
            expected, Decode(await client.ReadFrameAsync()).Responses[0].Partitions[0].Records.Memory.ToArray());
        Assert.False(records.IsReadOnPool);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Set", "Full")]
    public async Task A_connection_reset_during_a_response_releases_all_resources(bool fromFile)
    {
        using var log = CreateLargeLog();
        await using var server = await StartServerAsync();
        var records = new Watched(log.Read(0), fromFile);
        var later = new Watched(log.Read(0), fromFile);
        using (var client = server.Connect())
        {
            await FetchAsync(server, client, 1, records);
            await FetchAsync(server, client, 2, later);
            await client.ReadAsync(1000);
            client.Reset();
        }

        await records.WaitUntilDisposedAsync();
        await later.WaitUntilDisposedAsync();
        await server.WaitForConnectionCountAsync(0);
        await server.WhenBudgetAsync(budget => budget.Held == 0);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Set", "Full")]
    public async Task A_segment_deleted_during_a_response_is_still_sent_completely(bool fromFile)
    {
        using var log = CreateLargeLog();
        await using var server = await StartServerAsync();
        using var client = server.Connect();
        var expected = log.BytesOf(0);
        var file = Assert.Single(log.SegmentFiles);
        var records = new Watched(log.Read(0), fromFile);
        await FetchAsync(server, client, 1, records);
        var start = await client.ReadAsync(1000);
        log.Expire();
        Assert.False(File.Exists(file), "the segment still has its name");
        Assert.Contains(log.SegmentFiles, name => name.EndsWith(".deleted", StringComparison.Ordinal));

        var frame = await client.ReadFrameAsync(start);
        Assert.True(Decode(frame).Responses[0].Partitions[0].Records.Memory.Span.SequenceEqual(expected));
        await records.WaitUntilDisposedAsync();
        Assert.DoesNotContain(log.SegmentFiles, name => name.EndsWith(".deleted", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_segment_truncated_during_a_response_closes_the_connection_and_logs_why(bool fromFile)
    {
        using var log = CreateLargeLog();
        var reported = new CapturedLogs();
        await using var server = await StartServerAsync(logs: reported);
        using var client = server.Connect();
        var records = new Watched(log.Read(0), fromFile);
        await FetchAsync(server, client, 1, records);
        await client.ReadAsync(1000);
        using (var file = new FileStream(log.SegmentFiles[0], FileMode.Open, FileAccess.Write, FileShare.ReadWrite))
        {
            file.SetLength(records.Length * 3L / 4);
        }

        var arrived = 1000 + await client.ReadToEndAsync();
        Assert.InRange(arrived, 1000, records.Length - 1);
        await records.WaitUntilDisposedAsync();
        await reported.WhenLoggedAsync("a segment ended");
    }

    [Fact]
    public async Task Earlier_responses_are_sent_before_a_failed_request_closes_the_connection()
    {
        await using var server = await StartServerAsync();
        using var client = server.Connect();
        client.Send(ApiKey.Metadata, 12, 1, new MetadataRequest { Topics = [] });
        client.Send(ApiKey.Produce, 9, 2, new ProduceRequest { Acks = 0 });
        await server.Dispatcher.WaitForRequestsAsync(2);
        server.Dispatcher.Fail(2, new CloseConnectionException("refused"));
        server.Dispatcher.Respond(1, new MetadataResponse());
        Assert.Equal(1, await client.ReadCorrelationIdAsync());
        await client.AssertClosedAsync("a refusal");
    }

    [Fact]
    public async Task A_large_request_arrives_whole_between_small_ones()
    {
        await using var server = await StartServerAsync();
        using var client = server.Connect();
        var records = new byte[5_000_000];
        new Random(7).NextBytes(records);
        var large = new ProduceRequest
        {
            TopicData = [new() { Name = "orders", PartitionData = [new() { Records = new Records(records) }] }],
        };
        var small = RawClient.Frame(ApiKey.Metadata, 12, 1, new MetadataRequest { Topics = [] });
        client.Send(
            [
                .. small,
                .. RawClient.Frame(ApiKey.Produce, 9, 2, large),
                .. RawClient.Frame(ApiKey.Metadata, 12, 3, new MetadataRequest { Topics = null })
            ]);
        await server.Dispatcher.WaitForRequestsAsync(3);
        var arrived = (ProduceRequest)server.Dispatcher[2].Request;
        Assert.True(arrived.TopicData[0].PartitionData[0].Records.Memory.Span.SequenceEqual(records));
        Assert.Null(((MetadataRequest)server.Dispatcher[3].Request).Topics);
        server.Dispatcher.Respond(1, new MetadataResponse());
        server.Dispatcher.Respond(2, new ProduceResponse());
        server.Dispatcher.Respond(3, new MetadataResponse());
        for (var id = 1; id <= 3; id++)
        {
            Assert.Equal(id, await client.ReadCorrelationIdAsync());
        }
    }

    /// <summary>
    /// Creates a log larger than the socket buffers, so that sending blocks when the client stops reading.
    /// </summary>
    private static LogOnDisk CreateLargeLog() => new(LargeBatches, LargeBatchBytes, segmentBytes: 1 << 30);

    private static async Task FetchAsync(Server server, RawClient client, int id, IRecordsSource records)
    {
        client.Send(ApiKey.Fetch, FetchVersion, id, AnyRequest);
        await server.Dispatcher.WaitForRequestsAsync(1);
        server.Dispatcher.Respond(id, LogOnDisk.CreateFetchResponse(records));
    }

    private static FetchResponse Decode(byte[] frame)
    {
        Assert.True(
            ApiCatalog.TryReadResponse(
                (short)ApiKey.Fetch, FetchVersion, frame.AsMemory(sizeof(int)), out var response));
        return (FetchResponse)response;
    }
}
