using Milena.Client;
using Milena.Model;
using Milena.Operations.Records;
using Milena.Platform;
using Milena.Testing;

namespace Milena.Operations.Tests.Records;

public sealed class RecordSearchTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    private static readonly DateTimeOffset Noon = new(2026, 5, 1, 12, 0, 0, TimeSpan.Zero);

    private MilenaClient Client => milena.Broker.Client;

    private TopicReader Reader => new(Client, registry: null);

    [Fact]
    public async Task Pages_return_the_records_of_all_partitions_newest_first()
    {
        await FillAsync("newest", partitions: 3, count: 100);
        var query = Query("newest") with { MaxRecords = 30 };
        var first = await Reader.SearchAsync(query);
        Assert.Equal(Numbers(99, 70), Values(first));
        Assert.Equal(SearchEnd.Enough, first.End);

        var found = Values(first).ToList();
        for (var page = first; page.End != SearchEnd.Complete; found.AddRange(Values(page)))
        {
            page = await Reader.SearchAsync(query with { From = page.Next });
        }

        Assert.Equal(Numbers(99, 0), found);
    }

    [Fact]
    public async Task On_a_node_a_search_runs_on_service_threads_and_within_their_budget()
    {
        await FillAsync("budget", partitions: 1, count: 100);
        var memory = new ServiceMemory(10_000);
        var reader = new TopicReader(Client, registry: null) { Memory = memory };
        var threads = new ReportingThreads();

        Assert.Equal(
            Numbers(99, 90), Values(await reader.SearchAsync(Query("budget") with { MaxRecords = 10 }, threads)));
        Assert.Equal("milena.service", Assert.Single(threads));
        await Assert.ThrowsAsync<MemoryLimitException>(
            () => reader.SearchAsync(Query("budget") with { MaxRecords = 100 }));
        Assert.Equal(0, memory.ReservedBytes);
    }

    [Fact]
    public async Task The_oldest_come_in_the_order_of_time_page_after_page()
    {
        await FillAsync("oldest", partitions: 2, count: 50);
        var query = Query("oldest") with { Start = RecordStart.Oldest, MaxRecords = 20 };
        var first = await Reader.SearchAsync(query);
        var second = await Reader.SearchAsync(query with { From = first.Next });
        Assert.Equal(Numbers(0, 39), Values(first).Concat(Values(second)));
    }

    [Fact]
    public async Task Reading_begins_at_an_offset_or_a_time()
    {
        await FillAsync("from", partitions: 1, count: 20);
        var atOffset = await Reader.SearchAsync(Query("from") with { Start = RecordStart.Offset, Offset = 17 });
        var atTime =
            await Reader.SearchAsync(Query("from") with { Start = RecordStart.Time, Time = Noon.AddSeconds(18) });
        Assert.Equal(Numbers(17, 19), Values(atOffset));
        Assert.Equal(SearchEnd.Complete, atOffset.End);
        Assert.Equal(Numbers(18, 19), Values(atTime));
        Assert.Empty(
            (await Reader.SearchAsync(Query("from") with { Start = RecordStart.Time, Time = Noon.AddDays(1) }))
                .Records);
    }

    [Fact]
    public async Task A_filter_finds_one_among_thousands_and_the_search_tells_how_many_it_has_read()
    {
        await FillAsync("many", partitions: 3, count: 5000);
        var page = await Reader.SearchAsync(
            Query("many") with { Filter = new RecordFilter(Condition: RecordCondition.Parse("n = 4")) });
        Assert.Equal(["4"], Values(page));
        Assert.Equal((5000, SearchEnd.Complete), (page.Progress.Records, page.End));
    }

    [Theory]
    [InlineData(RecordStart.Newest)]
    [InlineData(RecordStart.Oldest)]
    public async Task A_stopped_search_can_be_resumed_and_finds_each_record_once(RecordStart start)
    {
        await FillAsync($"stopped-{start}", partitions: 3, count: 5000);
        var query = Where($"stopped-{start}", "n % 500 = 7") with { Start = start };
        using var stop = new CancellationTokenSource();
        var first = await Reader.SearchAsync(query, new Reports(_ => stop.Cancel()), stop: stop.Token);
        Assert.Equal(SearchEnd.Stopped, first.End);
        Assert.InRange(first.Progress.Share, 0, 0.5);

        var rest = await Reader.SearchAsync(query with { From = first.Next });
        Assert.Equal((SearchEnd.Complete, 1), (rest.End, rest.Progress.Share));
        Assert.Equal(
            Enumerable.Range(0, 10).Select(i => (500 * i) + 7),
            Values(first).Concat(Values(rest)).Select(int.Parse).Order());
    }

    [Fact]
    public async Task Records_that_a_page_has_no_space_for_come_on_the_next()
    {
        await FillAsync("room", partitions: 1, count: 30);
        var query = Where("room", "n >= 0") with { MaxRecords = 20 };
        var first = await Reader.SearchAsync(query);
        Assert.Equal(SearchEnd.Enough, first.End);
        Assert.Equal(
            Numbers(29, 0), Values(first).Concat(Values(await Reader.SearchAsync(query with { From = first.Next }))));
    }

    [Fact]
    public async Task MaxBytes_limits_a_page_to_the_newest_records()
    {
        await FillAsync("bytes", partitions: 1, count: 100);
        var page = await Reader.SearchAsync(Query("bytes") with { MaxRecords = 1000, MaxBytes = 40 });
        Assert.Equal(SearchEnd.Enough, page.End);
        Assert.Equal(Numbers(99, 97), Values(page));
    }

    [Theory]
    [InlineData("partition", "partition in (1, 9) and n < 9", "1 5", 100)]
    [InlineData("offset", "offset > 97 and n % 4 = 0 and offset < 98.5", "392", 8)]
    [InlineData("since", "timestamp >= '2026-05-01 12:06:38'", "398 399", 2)]
    [InlineData("number", "rowtime > 1777636800000 + 398000", "399", 2)]
    [InlineData("either", "partition = 9 or n = 3", "3", 400)]
    [InlineData("negated", "not offset > 0", "0 1 2 3", 400)]
    public async Task Partition_offset_and_time_conditions_reduce_the_records_read(
        string topic, string condition, string found, int read)
    {
        await FillAsync(topic, partitions: 4, count: 400);
        var page = await Reader.SearchAsync(Where(topic, condition) with { Start = RecordStart.Oldest });
        Assert.Equal((found, read), (string.Join(' ', Values(page)), page.Progress.Records));
    }

    [Fact]
    public async Task A_read_that_makes_no_progress_fails_and_names_the_partition()
    {
        await FillAsync("stalled", partitions: 2, count: 2);
        await using var windows = new WindowReader(Client, "stalled", partitions: 2)
        {
            StallTimeout = TimeSpan.FromMilliseconds(100),
        };
        var beyondTheEnd = new Dictionary<int, (long From, long To)> { [1] = (1, 2) };
        var error = await Assert.ThrowsAsync<ClientException>(
            () => windows.StreamAsync(beyondTheEnd, _ => { }, CancellationToken.None).CountAsync().AsTask());
        Assert.Contains("stalled-1", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_partition_that_the_topic_does_not_have_is_named()
    {
        await FillAsync("two", partitions: 2, count: 1);
        var error = await Assert.ThrowsAsync<ArgumentException>(
            () => Reader.SearchAsync(Query("two") with { Partitions = [1, 7] }));
        Assert.Contains("no partition 7", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Search_truncates_long_values_and_Find_returns_the_whole_record()
    {
        await Client.Admin.CreateTopicAsync("long", partitions: 1);
        await Client.SendAsync("long", "key", new string('x', 100_000));
        var query = Query("long") with { MaxText = 100 };
        var record = Assert.Single((await Reader.SearchAsync(query)).Records);
        Assert.Equal((100, true), (record.Value!.Text.Length, record.IsCut));
        Assert.Equal(100_000, (await Reader.FindAsync(query, 0, record.Offset))!.Value!.Text.Length);
        Assert.Null(await Reader.FindAsync(query, 0, record.Offset + 1));
    }

    [Fact]
    public async Task A_live_tail_returns_new_records_and_only_the_newest_if_there_are_too_many()
    {
        await FillAsync("live", partitions: 1, count: 10);
        await using var tail = await Reader.FollowAsync(Query("live") with { MaxRecords = 20 });
        await Client.SendAsync("live", "key", "first");
        var step = await tail.NextAsync();
        Assert.Equal(("first", 1, 1), (Assert.Single(step.Records).Value!.Text, step.Arrived, step.Searched));

        for (var i = 0; i < 500; i++)
        {
            await Client.PostAsync("live", "key", $"{i}");
        }

        await Client.Producer.FlushAsync();
        step = await tail.NextAsync();
        Assert.Equal((500, 20), (step.Arrived, step.Searched));
        Assert.Equal(Numbers(480, 499), step.Records.Select(record => record.Value!.Text));
    }

    [Fact]
    public async Task A_stream_ends_with_the_last_record_that_is_there_unless_it_follows()
    {
        await FillAsync("stream", partitions: 2, count: 30);
        var query = Query("stream") with { Start = RecordStart.Oldest, MaxRecords = int.MaxValue };
        Assert.Equal(30, await Reader.StreamAsync(query, follow: false).CountAsync());

        await using var following = Reader.StreamAsync(query with { MaxRecords = 31 }, follow: true)
            .GetAsyncEnumerator();
        for (var i = 0; i < 30; i++)
        {
            Assert.True(await following.MoveNextAsync());
        }

        await Client.SendAsync("stream", "key", "later");
        Assert.True(await following.MoveNextAsync());
        Assert.Equal("later", following.Current.Value!.Text);
        Assert.False(await following.MoveNextAsync());
    }

    [Fact]
    public async Task Offset_commit_records_get_a_readable_description()
    {
        await FillAsync("read", partitions: 1, count: 3);
        await Client.Admin.AlterGroupOffsetsAsync(
            "words", new Dictionary<Milena.Model.TopicPartition, CommittedOffset> { [new("read", 0)] = new(2) });
        var page =
            await Reader.SearchAsync(Query("__consumer_offsets") with { Filter = new RecordFilter(Key: "\"words\"") });
        Assert.Contains("group words has read read-0 up to offset 2", page.Records.Select(record => record.Meaning));
    }

    private static RecordQuery Query(string topic) => new(topic);

    private static RecordQuery Where(string topic, string condition) =>
        new(topic) { Filter = new RecordFilter(Condition: RecordCondition.Parse(condition)) };

    private static IEnumerable<string> Values(RecordPage page) =>
        page.Records.Select(record => record.Value!.Text[5..^1]);

    private static IEnumerable<string> Numbers(int from, int to) =>
        Enumerable.Range(0, Math.Abs(to - from) + 1).Select(step => $"{from + (to > from ? step : -step)}");

    /// <summary>One record a second, in turn for each partition.</summary>
    private async Task FillAsync(string topic, int partitions, int count)
    {
        await Client.Admin.CreateTopicAsync(topic, partitions);
        for (var i = 0; i < count; i++)
        {
            await Client.PostAsync(
                topic, $"key-{i}", $"{{\"n\":{i}}}", partition: i % partitions, timestamp: Noon.AddSeconds(i));
        }

        await Client.Producer.FlushAsync();
    }

    /// <summary>Unlike <see cref="Progress{T}"/>, is called before the search goes on.</summary>
    private sealed class Reports(Action<SearchProgress> take) : IProgress<SearchProgress>
    {
        public void Report(SearchProgress value) => take(value);
    }

    private sealed class ReportingThreads : HashSet<string?>, IProgress<SearchProgress>
    {
        public void Report(SearchProgress value) => Add(Thread.CurrentThread.Name);
    }
}
