using System.Text;
using Milena.Host.Configuration;
using Milena.Host.Membership;
using Milena.Metadata.Quorum;
using Milena.Metadata.Snapshots;
using Milena.Model;
using Milena.Storage;

namespace Milena.Host.Recovery;

/// <summary>Replaces a stopped node's metadata log with a recovered one, and keeps the old files.</summary>
/// <remarks>
/// <see cref="Prepare"/> writes the new files into a folder, whose renaming to <c>milena-recovery</c> decides the
/// recovery. <see cref="Finish"/> exchanges the files, and can be repeated after a crash at any step. That folder ends
/// up with the old files, as <c>metadata.before.recovery.N</c>. All calls pass the disk's exceptions on.
/// </remarks>
/// <param name="directory">The directory of the metadata log.</param>
internal sealed class RecoveryFiles(IDisk disk, string directory)
{
    private const string FormerVotersFile = "milena-former-voters";
    private const string NewFiles = "new";

    private static readonly string LogFolder = new TopicPartition(TopicNames.ClusterMetadata, 0).ToString();

    private readonly string _pending = Path.Combine(directory, "milena-recovery");

    public bool IsPending => disk.FolderExists(_pending);

    /// <exception cref="StartupException">A recovery was interrupted.</exception>
    public void RequireNonePending()
    {
        if (IsPending)
        {
            throw new StartupException(
                $"A recovery of '{directory}' was interrupted. Run 'milena cluster recover' again to finish it.");
        }
    }

    /// <summary>The quorum addresses of the voters that recoveries have left out.</summary>
    /// <exception cref="StartupException">A line is no address.</exception>
    public List<HostPort> ReadFormerVoters()
    {
        var path = Path.Combine(directory, FormerVotersFile);
        var text = disk.FileExists(path) ? Encoding.UTF8.GetString(disk.ReadAll(path)) : "";
        var lines = text.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        return [.. lines.Select(line => HostPort.Parse(line, path))];
    }

    public void Prepare(RecoveryPlan plan, Survivor self)
    {
        var draft = _pending + LogFiles.TemporarySuffix;
        if (disk.FolderExists(draft))
        {
            disk.DeleteFolder(draft);
        }

        var files = Path.Combine(draft, NewFiles);
        WriteLog(plan, Path.Combine(files, LogFolder));
        var addresses = ReadFormerVoters().Union(plan.LostVoterAddresses);
        var formerVoters = string.Concat(addresses.Select(address => $"{address}\n"));
        disk.Replace(Path.Combine(files, FormerVotersFile), Encoding.UTF8.GetBytes(formerVoters), sync: true);
        if (!disk.FileExists(Path.Combine(directory, MetaProperties.FileName)))
        {
            new MetaProperties(self.ClusterId, self.NodeId, self.DirectoryId).Write(disk, files);
        }

        disk.SyncFolder(draft);
        disk.MoveFolder(draft, _pending);
        disk.SyncFolder(directory);
    }

    /// <returns>The folder with the old files.</returns>
    public string Finish()
    {
        var files = Path.Combine(_pending, NewFiles);
        if (disk.FolderExists(Path.Combine(files, LogFolder)))
        {
            MoveOldFilesAside();
            disk.MoveFolder(Path.Combine(files, LogFolder), Path.Combine(directory, LogFolder));
        }

        if (disk.FolderExists(files))
        {
            foreach (var file in disk.Files(files))
            {
                disk.MoveFile(file, Path.Combine(directory, Path.GetFileName(file)));
            }

            disk.SyncFolder(directory);
            disk.DeleteFolder(files);
        }

        // With a dash before the number, the name would be that of a partition.
        var backup = Enumerable.Range(1, int.MaxValue)
            .Select(number => Path.Combine(directory, $"metadata.before.recovery.{number}"))
            .First(path => !disk.FolderExists(path));
        disk.MoveFolder(_pending, backup);
        disk.SyncFolder(directory);
        return backup;
    }

    private void WriteLog(RecoveryPlan plan, string folder)
    {
        disk.CreateFolder(folder);
        new SnapshotFolder(disk, folder).Write(
            plan.Snapshot, plan.Source.Metadata.TimestampMs, ImageRecords.Of(plan.Image), plan.Voters.ToRecord());
        disk.Replace(LogFiles.Path(folder, plan.Snapshot.EndOffset, LogFiles.LogSuffix), [], sync: true);
        new QuorumStateFile(disk, folder).Write(new ElectionState(plan.Snapshot.Epoch, LeaderId: null, Voted: null));
    }

    private void MoveOldFilesAside()
    {
        string[] names = [QuorumCheckpointFile.FileName, FenceFile.FileName, FormerVotersFile];
        foreach (var name in names.Where(name => disk.FileExists(Path.Combine(directory, name))))
        {
            disk.MoveFile(Path.Combine(directory, name), Path.Combine(_pending, name));
        }

        if (disk.FolderExists(Path.Combine(directory, LogFolder)))
        {
            disk.MoveFolder(Path.Combine(directory, LogFolder), Path.Combine(_pending, LogFolder));
        }

        disk.SyncFolder(_pending);
        disk.SyncFolder(directory);
    }
}
