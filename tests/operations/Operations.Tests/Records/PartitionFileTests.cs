using System.Text;
using Milena.Model;
using Milena.Operations.Records;

namespace Milena.Operations.Tests.Records;

public sealed class PartitionFileTests : IDisposable
{
    private const long Key = -42;

    private readonly string _file = Path.GetTempFileName();
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory();

    [Fact]
    public async Task Batches_and_their_records_are_read_up_to_the_first_damage()
    {
        var first = BuildBatch(0, "a", "b");
        var second = BuildBatch(2, "c");
        await File.WriteAllBytesAsync(_file, [.. first, .. second, .. new byte[100]]);
        var batches = await LogFile.ReadAsync(_file).ToListAsync();
        Assert.Equal(
            [(0L, 0L, 1L, null), (first.Length, 2L, 2L, null)],
            batches.Select(batch => (batch.Position, batch.Header.BaseOffset, batch.Header.LastOffset, batch.Problem)));
        var records = await LogFile.DecodeAsync(batches[0], "orders", 3, new RecordDecoder(null));
        Assert.Equal(["0 a", "1 b"], records.Select(record => $"{record.Offset} {record.Value!.Text}"));

        second[^1] ^= 1;
        await File.WriteAllBytesAsync(_file, [.. first, .. second, .. second[..70]]);
        Assert.Equal(
            [
                null,
                "The checksum is wrong: the batch is damaged.",
                $"The batch has {second.Length} bytes, and the file only 70 more.",
            ],
            await LogFile.ReadAsync(_file).Select(batch => batch.Problem).ToListAsync());

        await File.WriteAllTextAsync(_file, new string('x', 500));
        Assert.Contains(
            "no batch of the current format",
            Assert.Single(await LogFile.ReadAsync(_file).ToListAsync()).Problem,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_padding_after_the_last_batch_is_no_damage()
    {
        var content = SegmentPadding.Create(1000);
        BuildBatch(0, "a").CopyTo(content, 0);
        await File.WriteAllBytesAsync(_file, content);

        Assert.Null(Assert.Single(await LogFile.ReadAsync(_file).ToListAsync()).Problem);
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(30, false)]
    [InlineData(100, true)]
    [InlineData(1000, true)]
    public async Task Batches_that_a_power_cut_has_left_only_in_the_journal_are_read(int tornBytes, bool areZeros)
    {
        byte[][] batches = [BuildBatch(0, "a"), BuildBatch(1, "b"), BuildBatch(2, "c")];
        byte[] content = [.. batches[0], .. areZeros ? new byte[tornBytes] : batches[1][..tornBytes]];
        var segment = WriteMarkedSegment(content);
        WriteJournal("journal.0", Key, batches[0].Length + batches[1].Length, batches[2]);
        WriteJournal("journal.0", Key + 1, batches[0].Length, BuildBatch(7, "cancelled"));
        WriteJournal("journal.1", Key, batches[0].Length, batches[1]);

        var read = await LogFile.ReadAsync(segment).ToListAsync();

        Assert.Equal(batches, read.Select(batch => batch.Bytes.ToArray()));
        Assert.Equal(content, await File.ReadAllBytesAsync(segment));
    }

    [Fact]
    public async Task A_hole_before_the_batches_of_the_journal_is_damage()
    {
        var segment = WriteMarkedSegment(new byte[100]);
        WriteJournal("journal.0", Key, position: 100, BuildBatch(1, "b"));

        Assert.NotNull(Assert.Single(await LogFile.ReadAsync(segment).ToListAsync()).Problem);
    }

    [Fact]
    public async Task A_folder_that_was_copied_without_its_journal_is_an_error()
    {
        var segment = WriteMarkedSegment(BuildBatch(0, "a"));

        await Assert.ThrowsAsync<IOException>(async () => await LogFile.ReadAsync(segment).ToListAsync());

        await File.WriteAllTextAsync(Path.Combine(_directory.FullName, "meta.properties"), "");
        Assert.Single(await LogFile.ReadAsync(segment).ToListAsync());
    }

    public void Dispose()
    {
        File.Delete(_file);
        _directory.Delete(recursive: true);
    }

    private string WriteMarkedSegment(byte[] content)
    {
        var prefix = Path.Combine(_directory.CreateSubdirectory("orders-0").FullName, new string('0', 20));
        File.WriteAllBytes($"{prefix}.{Key:x16}.journal", []);
        File.WriteAllBytes($"{prefix}.log", content);
        return $"{prefix}.log";
    }

    private void WriteJournal(string name, long key, int position, byte[] batch)
    {
        byte[] entry = [.. new byte[JournalEntry.HeaderBytes], .. batch];
        JournalEntry.WriteHeader(entry, key, position);
        File.AppendAllBytes(Path.Combine(_directory.FullName, name), entry);
    }

    private static byte[] BuildBatch(long offset, params string[] values)
    {
        using var builder = new RecordBatchBuilder { BaseOffset = offset, Codec = CompressionCodec.Zstd };
        foreach (var value in values)
        {
            builder.Add(1_777_593_600_000, null, Encoding.UTF8.GetBytes(value));
        }

        return builder.Build();
    }
}
