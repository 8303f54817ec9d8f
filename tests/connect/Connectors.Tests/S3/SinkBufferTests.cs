using Milena.Connectors.S3;

namespace Milena.Connectors.Tests.S3;

public sealed class SinkBufferTests
{
    [Fact]
    public void Data_over_the_memory_limit_spills_to_a_file_and_is_read_back()
    {
        const long Limit = 4 * StagingArea.BlockBytes;
        using var area = new StagingArea(Limit);
        var random = new Random(5);
        var written = Enumerable.Range(0, 7)
            .Select(_ => (Bytes: new MemoryStream(), Staged: new StagedBytes(area)))
            .ToList();
        for (var i = 0; i < 2000; i++)
        {
            var piece = new byte[random.Next(3000)];
            random.NextBytes(piece);
            var (bytes, staged) = written[random.Next(written.Count)];
            bytes.Write(piece);
            staged.Write(piece);
            Assert.InRange(area.BytesInMemory, 0, Limit);
        }

        Assert.True(area.BytesInFile > Limit);
        foreach (var (bytes, staged) in written)
        {
            using var reader = staged.OpenRead();
            using var read = new MemoryStream();
            reader.CopyTo(read);
            Assert.Equal(bytes.ToArray(), read.ToArray());
            staged.Dispose();
        }

        Assert.Equal((0, 0), (area.BytesInMemory, area.BytesInFile));
    }
}
