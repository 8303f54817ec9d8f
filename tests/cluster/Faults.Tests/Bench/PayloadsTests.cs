using Milena.Cli.Bench;

using System.IO.Compression;

namespace Milena.Faults.Tests.Bench;

[Trait("Set", "Full")]
public sealed class PayloadsTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(8)]
    [InlineData(100)]
    [InlineData(1_000_000)]
    public void Values_have_the_requested_size_and_are_deterministic(int bytes)
    {
        var values = Payloads.Make(bytes);
        Assert.All(values, value => Assert.Equal(bytes, value.Length));
        Assert.Equal(values[^1], Payloads.Make(bytes)[^1]);
        Assert.InRange((long)values.Length * bytes, bytes, Math.Max(8 << 20, 4L * bytes));
    }

    [Fact]
    public void Values_have_a_realistic_compression_ratio()
    {
        using var compressed = new MemoryStream();
        using (var gzip = new GZipStream(compressed, CompressionLevel.Optimal, leaveOpen: true))
        {
            foreach (var value in Payloads.Make(1024).Take(1000))
            {
                gzip.Write(value);
            }
        }

        Assert.InRange(1000 * 1024 / (double)compressed.Length, 1.5, 4);
    }

    [Fact]
    public void A_stamp_is_read_back()
    {
        var value = new byte[Payloads.StampBytes];
        Payloads.Stamp(value, long.MaxValue - 7);
        Assert.Equal(long.MaxValue - 7, Payloads.ReadStamp(value));
    }
}
