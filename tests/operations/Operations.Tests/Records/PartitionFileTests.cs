using System.Text;
using Milena.Model;
using Milena.Operations.Records;

namespace Milena.Operations.Tests.Records;

public sealed class PartitionFileTests : IDisposable
{
    private readonly string _file = Path.GetTempFileName();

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

    public void Dispose() => File.Delete(_file);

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
