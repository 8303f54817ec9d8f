using Milena.Operations.Backup;

namespace Milena.Operations.Tests.Cli;

public sealed class BackupFolderTests : IDisposable
{
    private readonly DirectoryInfo _parent = Directory.CreateTempSubdirectory("milena-backup-mode-");

    public void Dispose() => _parent.Delete(recursive: true);

    [SkippableFact]
    public void A_new_folder_is_closed_to_other_accounts_and_an_existing_one_keeps_its_mode()
    {
        if (OperatingSystem.IsWindows())
        {
            throw new SkipException("Windows has no modes");
        }

        var folder = Path.Combine(_parent.FullName, "backup");
        using var store = new FolderStore(folder);

        store.Enter().Dispose();
        var mode = File.GetUnixFileMode(folder);
        Assert.False(mode.HasFlag(UnixFileMode.OtherExecute));

        File.SetUnixFileMode(folder, mode | UnixFileMode.OtherExecute);
        store.Enter().Dispose();
        Assert.True(File.GetUnixFileMode(folder).HasFlag(UnixFileMode.OtherExecute));
    }
}
