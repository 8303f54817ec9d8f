using Milena.Connect.Api;
using Milena.Connect.Runtime;

namespace Milena.Connect.Integration.Tests.Runtime;

public sealed class OffsetFileTests : IDisposable
{
    /// <summary>
    /// What the standalone worker of Kafka 4.3.1 wrote for two FileStreamSource connectors, after the offsets of one
    /// were reset.
    /// </summary>
    private static readonly byte[] KafkaFileBytes = Convert.FromBase64String(
        "rO0ABXNyABFqYXZhLnV0aWwuSGFzaE1hcAUH2sHDFmDRAwACRgAKbG9hZEZhY3RvckkACXRocmVzaG9sZHhwP0AAAAAAAAx3CAAAABAAAAACdXIAAltCrPMX+AYIVOAC"
        + "AAB4cAAAABxbImluIix7ImZpbGVuYW1lIjoiaW4udHh0In1ddXEAfgACAAAADnsicG9zaXRpb24iOjl9dXEAfgACAAAAHlsiZ29uZSIseyJmaWxlbmFtZSI6ImluLnR4"
        + "dCJ9XXB4");

    private static readonly Dictionary<string, object?> Partition = new() { ["filename"] = "in.txt" };

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-offsets-");

    private string Path => System.IO.Path.Combine(_folder.FullName, "connect.offsets");

    [Fact]
    public async Task Offsets_in_a_file_from_Kafkas_worker_are_preserved_when_new_ones_are_written()
    {
        await File.WriteAllBytesAsync(Path, KafkaFileBytes);
        await using (var first = OffsetFile.Open(Path))
        {
            await WriteAsync(first, "new", 1);
            await WriteAsync(first, "reset", 2);
            await WriteAsync(first, "reset", null);
        }

        await using var second = OffsetFile.Open(Path);

        Assert.Equal([9L, 1L, null, null], await PositionsAsync(second, "in", "new", "reset", "gone"));
    }

    [Fact]
    public void A_truncated_file_is_rejected_and_left_unchanged()
    {
        for (var length = 1; length < KafkaFileBytes.Length; length++)
        {
            File.WriteAllBytes(Path, KafkaFileBytes[..length]);

            Assert.Contains(
                "damaged",
                Assert.Throws<ConfigException>(() => OffsetFile.Open(Path)).Message,
                StringComparison.Ordinal);
            Assert.Equal(length, new FileInfo(Path).Length);
        }
    }

    [Fact]
    public async Task A_write_that_fails_changes_no_offset()
    {
        await using (var first = OffsetFile.Open(Path))
        {
            await WriteAsync(first, "in", 1);
            // A directory at the path of the temporary file makes the next write fail.
            Directory.CreateDirectory($"{Path}.next");

            await Assert.ThrowsAsync<UnauthorizedAccessException>(() => WriteAsync(first, "in", 2));

            Assert.Equal([1L], await PositionsAsync(first, "in"));
        }

        // Simulate a crash during a write, which leaves a partial temporary file.
        Directory.Delete($"{Path}.next");
        await File.WriteAllBytesAsync($"{Path}.next", KafkaFileBytes[..50]);
        await using var second = OffsetFile.Open(Path);
        Assert.Equal([1L], await PositionsAsync(second, "in"));
    }

    [Fact]
    public async Task A_second_worker_cannot_open_the_file()
    {
        await using var first = OffsetFile.Open(Path);

        Assert.Contains(
            "connect.offsets.lock",
            Assert.Throws<ConfigException>(() => OffsetFile.Open(Path)).Message,
            StringComparison.Ordinal);
    }

    public void Dispose() => _folder.Delete(recursive: true);

    private static Task WriteAsync(OffsetFile file, string connector, long? position) => file.WriteAsync(
        connector,
        [new(Partition, position is null ? null : new Dictionary<string, object?> { ["position"] = position })],
        CancellationToken.None);

    private static async Task<List<long?>> PositionsAsync(OffsetFile file, params string[] connectors)
    {
        var positions = new List<long?>();
        foreach (var connector in connectors)
        {
            positions.Add((long?)(await file.FindAsync(connector, Partition, CancellationToken.None))?["position"]);
        }

        return positions;
    }
}
