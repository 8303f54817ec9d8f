using Milena.Platform;

namespace Milena.Foundation.Tests.Platform;

public sealed class DiskSyncTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("milena-sync-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void Buffered_bytes_are_written_before_the_sync()
    {
        using var file = File.Create(Path.Combine(_folder, "file"));
        file.Write("abc"u8);
        DiskSync.SyncFile(file);
        DiskSync.SyncFolder(_folder);
        Assert.Equal(3, new FileInfo(file.Name).Length);
    }

    [SkippableFact]
    public void A_sync_that_the_system_refuses_is_an_error()
    {
        Skip.IfNot(OperatingSystem.IsLinux(), "other systems use the sync of the runtime");
        using var device = File.OpenHandle("/dev/null", FileMode.Open, FileAccess.Write, FileShare.ReadWrite);
        Assert.Throws<IOException>(() => DiskSync.SyncFile(device));
        Assert.Throws<IOException>(() => DiskSync.SyncFolder(Path.Combine(_folder, "missing")));
    }
}
