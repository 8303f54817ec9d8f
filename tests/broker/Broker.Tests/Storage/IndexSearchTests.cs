using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Storage;

public sealed class IndexSearchTests
{
    private const int BlockBytes = 4096;
    private static readonly string Folder = Path.GetFullPath("/data/orders-0");

    public static TheoryData<int, bool> Counts()
    {
        var data = new TheoryData<int, bool>();
        // A block holds 341 time index entries or 512 offset index entries.
        foreach (var count in (int[])[0, 1, 2, 341, 342, 512, 513, 700, 1025, 5000])
        {
            data.Add(count, false);
            data.Add(count, true);
        }
        return data;
    }

    [Theory]
    [MemberData(nameof(Counts))]
    public void The_floor_of_an_offset_is_its_last_entry_at_or_below(int count, bool isSealed)
    {
        var random = new Random(count);
        var disk = NewDisk();
        using var index = new OffsetIndex(disk, Path.Combine(Folder, "a.index"), baseOffset: 1000);
        index.File.MakeWritable();
        var entries = new List<(long Offset, int Position)>();
        for (var i = 0; i < count; i++)
        {
            entries.Add(((entries.Count > 0 ? entries[^1].Offset : 1000) + random.Next(1, 10), i * 5000));
            index.Append(entries[^1].Offset, entries[^1].Position);
        }
        if (isSealed)
        {
            index.File.Seal();
        }

        var next = 0;
        (long Offset, int Position) expected = (1000, 0);
        for (long offset = 999; offset < 1000 + (count * 10); offset++)
        {
            while (next < count && entries[next].Offset <= offset)
            {
                expected = entries[next++];
            }

            Assert.Equal(expected, index.Floor(offset));
        }
    }

    [Theory]
    [MemberData(nameof(Counts))]
    public void A_search_for_a_timestamp_begins_at_the_last_entry_before_it(int count, bool isSealed)
    {
        var disk = NewDisk();
        using var index = new TimeIndex(disk, Path.Combine(Folder, "a.timeindex"), baseOffset: 1000);
        index.File.MakeWritable();
        for (var i = 0; i < count; i++)
        {
            index.MaybeAppend(timestamp: 10 * i, offset: 1000 + (3 * i));
        }

        if (isSealed)
        {
            index.File.Seal();
        }

        for (var timestamp = 0; timestamp <= 10 * count; timestamp++)
        {
            var precedingEntry = Math.Min(count - 1, ((timestamp + 9) / 10) - 1);
            Assert.Equal(
                precedingEntry < 0 ? 1000 : 1000 + (3 * precedingEntry), index.Floor(timestamp)?.Offset ?? 1000);
        }
    }

    [Fact]
    public void A_sealed_index_is_binary_searched_down_to_one_block_that_is_read_once()
    {
        var disk = NewDisk();
        using var index = new OffsetIndex(disk, Path.Combine(Folder, "a.index"), baseOffset: 0);
        index.File.MakeWritable();
        for (var i = 0; i < 8 * BlockBytes / OffsetIndex.EntryBytes; i++)
        {
            index.Append(i, i);
        }

        index.File.Seal();
        var reads = 0;
        disk.Fault = (operation, _) => reads += operation == DiskOperation.Read ? 1 : 0;
        Assert.Equal((1234L, 1234), index.Floor(1234));
        // Three probes narrow the eight blocks down to one, and the fourth read loads that block.
        Assert.Equal(4, reads);
    }

    public static TheoryData<int> Seeds() => new(TestProfile.Seeds(usual: 30, nightly: 3_000));

    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Set", "Full")]
    public void An_index_matches_a_model_through_appends_truncations_and_reopening(int seed)
    {
        var random = new Random(seed);
        var disk = NewDisk();
        var path = Path.Combine(Folder, "a.index");
        var index = new OffsetIndex(disk, path, baseOffset: 0);
        index.File.MakeEmptyAndWritable();
        var model = new List<long>();
        for (var step = 0; step < 40; step++)
        {
            switch (random.Next(6))
            {
                case 0:
                    var retainedCount = random.Next(model.Count + 1);
                    model.RemoveRange(retainedCount, model.Count - retainedCount);
                    index.TruncateTo(model.Count == 0 ? 0 : model[^1] + 1);
                    break;
                case 1:
                    index.File.Persist(sync: true);
                    break;
                case 2:
                    index.File.Seal();
                    index.Dispose();
                    index = new OffsetIndex(disk, path, baseOffset: 0);
                    Assert.True(index.TryOpen(int.MaxValue));
                    break;
                default:
                    index.File.MakeWritable();
                    for (var i = random.Next(700); i > 0; i--)
                    {
                        model.Add((model.Count > 0 ? model[^1] : 0) + random.Next(1, 4));
                        index.Append(model[^1], (int)model[^1]);
                    }
                    break;
            }
            // As arrays, which xunit compares without boxing.
            Assert.Equal(
                model.ToArray(), Enumerable.Range(0, index.Count).Select(i => index.ReadEntry(i).Offset).ToArray());
            var wanted = random.NextInt64(model.Count > 0 ? model[^1] + 3 : 3);
            Assert.Equal(model.FindLast(offset => offset <= wanted), index.Floor(wanted).Offset);
        }
        index.Dispose();
    }

    private static FaultyDisk NewDisk()
    {
        var disk = new FaultyDisk();
        disk.CreateFolder(Folder);
        return disk;
    }
}
