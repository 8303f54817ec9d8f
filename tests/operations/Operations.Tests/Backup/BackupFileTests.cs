using Milena.Client;
using Milena.Operations.Backup;
using Milena.Operations.Records;

namespace Milena.Operations.Tests.Backup;

public sealed class BackupFileTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("milena-backup-files-").FullName;

    [Fact]
    public async Task A_partition_rolls_over_to_a_new_file_at_the_size_limit()
    {
        using var store = new FolderStore(_folder);
        await using var writer =
            new PartitionFileWriter(first => store.Create($"orders-0/{first}"), first: 5, maxBytes: 1);
        // Two of these records fill a batch, and with maxBytes: 1 each batch gets its own file.
        for (var offset = 7; offset < 12; offset++)
        {
            await writer.AddAsync(
                new ConsumedRecord<byte[], byte[]>(
                    "orders", 0, offset, DateTimeOffset.UnixEpoch, null, new byte[600_000], []),
                default);
        }

        var files = await writer.CompleteAsync(default);
        Assert.Equal([(5, 2), (9, 2), (11, 1)], files.Select(file => (file.First, file.Records)));
        foreach (var file in files)
        {
            var batch = Assert.Single(await LogFile.ReadAsync(store.PathOf($"orders-0/{file.First}")).ToListAsync());
            Assert.Equal(
                ((int)file.Bytes, (int)file.Records, null),
                (batch.Header.SizeInBytes, batch.Header.RecordCount, batch.Problem));
        }
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);
}
