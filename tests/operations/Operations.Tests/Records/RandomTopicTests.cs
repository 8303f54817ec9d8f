using System.Text;
using Milena.Client;
using Milena.Commands;
using Milena.Operations.Records;
using Milena.Operations.Tests.Cli;
using Milena.Support;
using Milena.Testing;

namespace Milena.Operations.Tests.Records;

/// <summary>
/// Searches and commands with default options, against a list of what was written: keys in any partition, late
/// timestamps, and transactions that commit or abort.
/// </summary>
public sealed class RandomTopicTests(MilenaFixture milena) : CommandTest(milena), IClassFixture<MilenaFixture>
{
    private const int Partitions = 5;
    private const int Keys = 8;
    private const int Steps = 24;
    private const int MaxAgeSeconds = 100;

    private readonly DateTimeOffset _now =
        DateTimeOffset.FromUnixTimeSeconds(DateTimeOffset.UtcNow.ToUnixTimeSeconds());

    private readonly string _topic = NewName("random");

    private sealed record Written(int Partition, string Key, string Value, DateTimeOffset Time, bool IsCommitted);

    public static TheoryData<int> Seeds => [.. TestProfile.Seeds(usual: 1, nightly: 30)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task Readers_find_exactly_the_committed_records(int seed)
    {
        var random = new Random(seed);
        var committed = (await FillAsync(random)).FindAll(record => record.IsCommitted);

        var consumed = await RunAsync("consume", _topic, "--from", "earliest", "--values-only");
        Assert.Equal(ExitCodes.Success, consumed.ExitCode);
        Assert.Equal(committed.Select(record => record.Value).Order(), consumed.Lines.Order());

        var key = committed[random.Next(committed.Count)].Key;
        await AssertSearchAsync($"key = '{key}'", committed.Where(record => record.Key == key));

        var since = _now.AddSeconds(-random.Next(MaxAgeSeconds / 2, MaxAgeSeconds));
        var before = _now.AddSeconds(-random.Next(MaxAgeSeconds / 2));
        await AssertSearchAsync(
            $"timestamp >= {since.ToUnixTimeMilliseconds()} and timestamp < {before.ToUnixTimeMilliseconds()}",
            committed.Where(record => record.Time >= since && record.Time < before));
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task A_deleted_key_gets_a_tombstone_in_exactly_the_partitions_that_have_it(int seed)
    {
        var random = new Random(seed);
        var written = await FillAsync(random);
        var key = written[random.Next(written.Count)].Key;

        (await RunAsync("produce", _topic, "--key", key, "--delete")).Succeeded();

        var tombstones = (await SearchAsync($"key = '{key}'", RecordStart.Oldest))
            .Where(record => record.Value is null);
        Assert.Equal(
            written.Where(record => record.Key == key).Select(record => record.Partition).Distinct().Order(),
            tombstones.Select(record => record.Partition).Order());
    }

    private async Task AssertSearchAsync(string condition, IEnumerable<Written> expected)
    {
        var values = expected.Select(record => record.Value).Order().ToList();
        foreach (var start in (RecordStart[])[RecordStart.Oldest, RecordStart.Newest])
        {
            Assert.Equal(values, (await SearchAsync(condition, start)).Select(record => record.Value!.Text).Order());
        }
    }

    /// <summary>Reads all pages, as the console does.</summary>
    private async Task<List<ShownRecord>> SearchAsync(string condition, RecordStart start)
    {
        var query = new RecordQuery(_topic)
        {
            Start = start,
            Filter = new RecordFilter(Condition: RecordCondition.Parse(condition)),
            MaxRecords = 10,
        };
        var records = new List<ShownRecord>();
        RecordPage? page = null;
        while (page is not { End: SearchEnd.Complete })
        {
            page = await new TopicReader(Client, registry: null).SearchAsync(query with { From = page?.Next });
            Assert.Empty(page.Unstable);
            records.AddRange(page.Records);
        }

        return records;
    }

    private async Task<List<Written>> FillAsync(Random random)
    {
        await Client.Admin.CreateTopicAsync(_topic, Partitions);
        await using var producer = Client.CreateProducer(new() { TransactionalId = _topic });
        var written = new List<Written>();
        for (var step = 0; step < Steps; step++)
        {
            if (random.Next(3) > 0)
            {
                await SendAsync(Client.Producer, isCommitted: true);
                continue;
            }

            var commits = random.Next(2) == 0;
            await using var transaction = await producer.BeginTransactionAsync();
            await SendAsync(producer, commits);
            await SendAsync(Client.Producer, isCommitted: true);
            await SendAsync(producer, commits);
            if (commits)
            {
                await transaction.CommitAsync();
            }
        }

        // Markers follow the response to a commit. A further transaction can write only after them.
        await using (await producer.BeginTransactionAsync())
        {
            await Client.Admin.CreateTopicAsync($"{_topic}-barrier", partitions: 1);
            await producer.SendAsync($"{_topic}-barrier", key: null, "value"u8.ToArray());
        }

        return written;

        async Task SendAsync(Producer sender, bool isCommitted)
        {
            var time = _now.AddSeconds(-random.Next(MaxAgeSeconds));
            var record = new Written(
                random.Next(Partitions), $"key-{random.Next(Keys)}", $"value-{written.Count}", time, isCommitted);
            var key = Encoding.UTF8.GetBytes(record.Key);
            var value = Encoding.UTF8.GetBytes(record.Value);
            await sender.SendAsync(_topic, key, value, partition: record.Partition, timestamp: time);
            written.Add(record);
        }
    }
}
