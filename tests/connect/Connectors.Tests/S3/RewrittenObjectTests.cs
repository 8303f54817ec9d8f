using System.Globalization;
using System.Text;
using Milena.Connect.Api;
using Milena.Connectors.S3;

namespace Milena.Connectors.Tests.S3;

/// <summary>Tests the source with objects that a restarted sink has written again, with other boundaries.</summary>
[Collection(TestStores.Name)]
[Trait("Set", "Full")]
public sealed class RewrittenObjectTests(TestStores stores)
{
    private const string Json = "JsonFormat";
    private const string Bytes = "ByteArrayFormat";
    private const string Overlap = "overlap of orders";

    [SkippableTheory]
    [MemberData(nameof(TestStores.All), MemberType = typeof(TestStores))]
    public async Task An_earlier_object_that_has_grown_adds_only_its_new_records(string kind)
    {
        var store = await stores.CreateAsync(kind);
        var source = new TestSource(store);
        await WriteAsync(store, [0, 10]);
        await WriteAsync(store, [20, 30]);
        Assert.Equal([0, 10, 20, 30], await ReadAsync(source));

        // The second object keeps this test independent of a store's clock, which may count whole seconds.
        await WriteAsync(store, [0, 10, 20, 30, 40]);
        await WriteAsync(store, [30, 40, 50]);

        Assert.Equal([40, 50], await ReadAsync(source));
        Assert.DoesNotContain(Overlap, source.Reported);
    }

    [Fact]
    public async Task Records_that_arrive_after_later_ones_are_read_and_reported()
    {
        var store = await stores.CreateAsync(TestStores.Google);
        var source = new TestSource(store);
        await WriteAsync(store, [0, 1, 2, 3]);
        await WriteAsync(store, [4, 5]);
        await WriteAsync(store, [0, 1]);
        Assert.Equal([0, 1, 4, 5], await ReadAsync(source));

        await WriteAsync(store, [2, 3, 4, 5, 6]);

        Assert.Equal([2], await ReadAsync(source, max: 1));
        Assert.Equal([3, 6], await ReadAsync(source));
        Assert.Contains("after later ones", source.Reported[Overlap], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Json, 1)]
    [InlineData(Json, 2)]
    [InlineData(Json, 3)]
    [InlineData(Bytes, 4)]
    [InlineData(Bytes, 5)]
    public async Task Each_record_is_read_once_while_sink_and_source_crash(string format, int seed)
    {
        var random = new Random(seed);
        var store = await stores.CreateAsync(TestStores.Google);
        var source = new TestSource(store);
        long[] log = [.. Enumerable.Range(0, 80).Where(_ => random.Next(2) == 0).Select(offset => (long)offset)];
        var read = new List<long>();
        var committed = 0;
        var next = 0;
        while (next < log.Length)
        {
            var end = Math.Min(log.Length, next + random.Next(1, 7));
            await WriteAsync(store, log[next..end], format);
            next = end;
            if (random.Next(2) == 0)
            {
                read.AddRange(await ReadAsync(source, max: random.Next(1, 9)));
            }

            if (random.Next(3) == 0)
            {
                committed = next;
            }
            else if (random.Next(2) == 0)
            {
                next = committed;
            }
        }

        read.AddRange(await ReadAsync(source));

        Assert.Equal(log, read.Order());
    }

    [Fact]
    public async Task Objects_with_too_many_gaps_for_their_metadata_miss_nothing_and_report_an_overlap()
    {
        var random = new Random(1);
        var store = await stores.CreateAsync(TestStores.Google);
        var source = new TestSource(store, ("record.batch.max.size", "1000"));
        long[] log = [.. Enumerable.Range(0, 6000).Select(index => (index * 1000L) + random.Next(999))];
        await WriteAsync(store, log[..2000]);
        await WriteAsync(store, log[2000..4000]);
        List<long> read = [.. await ReadAsync(source, max: 2500), .. await ReadAsync(source)];
        Assert.Equal(log[..4000], read);
        Assert.DoesNotContain(Overlap, source.Reported);

        await WriteAsync(store, log[..5000]);

        Assert.Empty(log[4000..5000].Except(await ReadAsync(source)));
        Assert.Contains("may repeat", source.Reported[Overlap], StringComparison.Ordinal);
    }

    [Fact]
    public async Task Objects_and_offsets_of_an_earlier_release_mix_with_new_ones()
    {
        var mock = new GcsMock();
        var store = await stores.CreateAsync(mock);
        var source = new TestSource(store);
        await WriteAsync(store, [0, 10, 20]);
        mock.DropsMetadata = true;
        await WriteAsync(store, [30, 40]);
        mock.DropsMetadata = false;
        await WriteAsync(store, [50, 60, 70]);

        var read = await ReadAsync(source, max: 2);
        source.DowngradeOffsets();
        read.AddRange(await ReadAsync(source, max: 2));
        read.AddRange(await ReadAsync(source, max: 2));
        read.AddRange(await ReadAsync(source));

        Assert.Equal([0, 10, 20, 30, 40, 50, 60, 70], read);
        Assert.DoesNotContain(Overlap, source.Reported);
    }

    [Fact]
    public async Task A_gap_before_a_restart_makes_an_overlap_of_objects_without_offsets_an_alert()
    {
        var store = await stores.CreateAsync(new GcsMock { DropsMetadata = true });
        var source = new TestSource(store);
        await WriteAsync(store, [0, 1]);
        await WriteAsync(store, [10, 12, 13]);
        await ReadAsync(source);
        Assert.DoesNotContain(Overlap, source.Reported);

        await WriteAsync(store, [12, 13, 14]);

        Assert.Equal([13, 14], await ReadAsync(source));
        Assert.Contains("repeated or missed", source.Reported.GetValueOrDefault(Overlap), StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_overlap_of_objects_without_offsets_gets_a_notice_if_no_gap_is_known()
    {
        const string Counted = "counted records of orders";
        var store = await stores.CreateAsync(new GcsMock { DropsMetadata = true });
        var source = new TestSource(store);
        await WriteAsync(store, [0, 1]);
        await WriteAsync(store, [2, 4, 5]);
        await ReadAsync(source);
        Assert.DoesNotContain(Counted, source.Reported);

        await WriteAsync(store, [4, 5, 6]);

        Assert.Equal([5, 6], await ReadAsync(source));
        Assert.Contains("repeated or missed", source.Reported.GetValueOrDefault(Counted), StringComparison.Ordinal);
        Assert.DoesNotContain(Overlap, source.Reported);
    }

    [Fact]
    public async Task An_earlier_object_without_offsets_that_grows_is_reported_while_a_later_one_is_partly_read()
    {
        var store = await stores.CreateAsync(new GcsMock { DropsMetadata = true });
        var source = new TestSource(store);
        await WriteAsync(store, [0, 1]);
        await WriteAsync(store, [10, 11]);
        Assert.Equal([0, 1, 10], await ReadAsync(source, max: 3));

        await WriteAsync(store, [0, 1, 10, 11, 12]);

        Assert.Equal([11], await ReadAsync(source));
        Assert.Contains("repeated or missed", source.Reported.GetValueOrDefault(Overlap), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("")]
    [InlineData("0:0")]
    [InlineData("3:1")]
    [InlineData("3:-5")]
    [InlineData("3:9:!")]
    [InlineData("3:9:AAAA")]
    public void Offsets_that_are_not_valid_are_ignored(string text) =>
        Assert.Null(ObjectOffsets.FromMetadata(new Dictionary<string, string> { ["milenaoffsets"] = text }));

    [Fact]
    public void The_metadata_has_all_offsets_of_an_object_of_the_default_size()
    {
        var random = new Random(1);
        var written = new ObjectOffsets();
        List<long> offsets = [0];
        while (offsets.Count < 1000)
        {
            offsets.Add(offsets[^1] + random.Next(1, 100));
        }

        offsets.ForEach(written.Add);

        var read = ObjectOffsets.FromMetadata(written.ToMetadata())!;
        Assert.True(read.IsExact);
        Assert.Equal(offsets, offsets.Select((_, index) => read.FindBounds(index)!.Value.Max));
    }

    /// <summary>Writes one object. Each record's value is its offset.</summary>
    private static async Task WriteAsync(TestStore store, long[] offsets, string format = Json)
    {
        await using var sink = await store.StartSinkAsync(
            ("flush.size", $"{offsets.Length}"), ("format.class", format));
        await sink.PutAsync([.. offsets.Select(offset => Records.Of(offset, Schema.String, $"{offset}"))]);
        Assert.Empty(sink.Rejected);
    }

    private static async Task<List<long>> ReadAsync(TestSource source, int max = int.MaxValue)
    {
        var texts = (await source.ReadAsync(max))
            .Select(record => record.Value as string ?? Encoding.UTF8.GetString((byte[])record.Value!));
        return [.. texts.Select(text => long.Parse(text, CultureInfo.InvariantCulture))];
    }
}
