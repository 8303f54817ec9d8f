using Milena.Client;
using Milena.Model;
using Milena.Operations.Backup;
using Milena.Operations.Records;
using Milena.Protocol;
using Milena.Support;
using Milena.Testing;

namespace Milena.Operations.Tests.Cli;

/// <summary>When records are deleted before a reader gets to them, the reader reports the missing offsets.</summary>
[Trait("Set", "Full")]
public sealed class DeletedRecordTests(MilenaFixture milena)
    : CommandTest(milena), IClassFixture<MilenaFixture>, IDisposable
{
    private const int RecordCount = 8;
    private const int NewLogStartOffset = 6;

    private readonly string _folder = Directory.CreateTempSubdirectory("milena-backup-").FullName;
    private readonly TopicPartition _partition = new(NewName("short-lived"), 0);

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task A_stream_reports_the_deleted_offsets_and_continues()
    {
        await FillAsync();
        await using var client = ConnectAndDeleteAfterFirstFetch();
        var query = new RecordQuery(_partition.Topic) { Start = RecordStart.Oldest };
        var read = await new TopicReader(client, registry: null)
            .StreamAsync(query, follow: false)
            .ToListAsync()
            .AsTask()
            .InTime();
        Assert.Equal(
            [(0L, false), (1L, true), (6L, false), (7L, false)],
            read.Select(record => (record.Offset, record.Damage is not null)));
        Assert.Contains("offsets 1 to 5 were deleted", read[1].Damage, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_consumer_gets_the_records_that_it_has_fetched_before_the_error()
    {
        await FillAsync();
        var fetches = 0;
        var hasFailed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var transport = new WatchedTransport
        {
            Responded = async (key, request) =>
            {
                await DeleteAfterFetchAsync(key, request);
                if (key == ApiKey.Fetch && Interlocked.Increment(ref fetches) == 2)
                {
                    hasFailed.SetResult();
                }
            },
        };
        await using var client = MilenaClient.Connect(transport, Server);
        await using var consumer = client.CreateConsumer<string, byte[]>(
            options: new ConsumerOptions { OffsetReset = OffsetReset.None });
        consumer.Assign(new Dictionary<TopicPartition, long> { [_partition] = 0 });
        await hasFailed.Task.InTime();
        // Another round trip gives the consumer time to queue the error.
        await client.Admin.DescribeClusterAsync();
        Assert.Equal(0, (await consumer.NextAsync().AsTask().InTime()).Offset);
        var lost = await Assert.ThrowsAsync<OffsetLostException>(() => consumer.NextAsync().AsTask().InTime());
        Assert.Equal(1, lost.Offset);
    }

    [Fact]
    public async Task A_backup_names_the_records_that_are_deleted_during_its_run()
    {
        await FillAsync();
        await using var client = ConnectAndDeleteAfterFirstFetch();
        using var store = new FolderStore(_folder);
        var result = await new ClusterBackup(client, store).RunAsync(name => name == _partition.Topic).InTime();
        Assert.Equal((3, 5), (result.Records, result.SkippedOffsets));
        Assert.Contains("offsets 1 to 5 were deleted", Assert.Single(result.Notes), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(RecordCount, 0)]
    [InlineData(RecordCount + 1, 1)]
    public async Task A_backup_names_the_topics_that_lost_records_between_its_runs(int deletedBefore, int notes)
    {
        await FillAsync();
        using var store = new FolderStore(_folder);
        var backup = new ClusterBackup(Client, store);
        await backup.RunAsync(name => name == _partition.Topic);
        await Client.SendAsync(_partition.Topic, "key", "later");
        await Client.Admin.DeleteRecordsAsync(_partition, deletedBefore);
        var result = await backup.RunAsync(name => name == _partition.Topic);
        Assert.Equal(notes, result.Notes.Count(note => note.Contains(_partition.Topic, StringComparison.Ordinal)));
    }

    /// <summary>Each record is so large that a fetch returns only one.</summary>
    private async Task FillAsync()
    {
        await Client.Admin.CreateTopicAsync(_partition.Topic, partitions: 1);
        for (var i = 0; i < RecordCount; i++)
        {
            var value = new byte[600_000];
            new Random(i).NextBytes(value);
            await Client.SendAsync(_partition.Topic, "key", value);
        }
    }

    private MilenaClient ConnectAndDeleteAfterFirstFetch() =>
        MilenaClient.Connect(new WatchedTransport { Responded = DeleteAfterFetchAsync }, Server);

    private Task DeleteAfterFetchAsync(ApiKey key, IRequestMessage request) =>
        key == ApiKey.Fetch ? Client.Admin.DeleteRecordsAsync(_partition, NewLogStartOffset) : Task.CompletedTask;
}
