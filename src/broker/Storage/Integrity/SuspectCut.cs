using System.Text;
using Milena.Platform;

namespace Milena.Storage;

/// <summary>A cut by recovery that may have removed acknowledged records.</summary>
/// <remarks>A file in the partition's folder keeps it, until the replica has a role and reports it.</remarks>
/// <param name="Offset">The first offset that was cut.</param>
/// <param name="Reason">What was found, and in which file.</param>
public sealed record SuspectCut(long Offset, string Reason)
{
    private const string FileName = "suspect-cut";

    /// <param name="files">The files of a partition's folder.</param>
    internal static SuspectCut? Find(IDisk disk, IEnumerable<string> files)
    {
        if (files.FirstOrDefault(file => Path.GetFileName(file) == FileName) is not { } path)
        {
            return null;
        }

        if (Encoding.UTF8.GetString(disk.ReadAll(path)).Split(' ', count: 2) is [var offsetText, var reason]
            && TextCheckpoint.TryParseLong(offsetText, out var offset))
        {
            return new SuspectCut(offset, reason);
        }

        return new SuspectCut(Offset: 0, $"a place that the damaged file {FileName} has named");
    }

    internal static void Delete(IDisk disk, string folder)
    {
        disk.DeleteFile(Path.Combine(folder, FileName));
        disk.SyncFolder(folder);
    }

    /// <returns>False after a shortage, which must not fail the recovery.</returns>
    internal bool TryWrite(IDisk disk, string folder)
    {
        try
        {
            var content = Encoding.UTF8.GetBytes(FormattableString.Invariant($"{Offset} {Reason}"));
            disk.Replace(Path.Combine(folder, FileName), content, sync: true);
            return true;
        }
        catch (Exception error) when (error.IsShortage())
        {
            return false;
        }
    }
}
