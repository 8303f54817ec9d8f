using System.Buffers.Binary;
using Milena.Model;
using Milena.Platform;

namespace Milena.Storage;

// The reports of losses that the controller has not recorded yet: one file for each partition, with a CRC-32C and the
// report. The files lie beside the partitions' folders, because a report must outlive its replica.
public sealed partial class LogDirectory
{
    private const string LossReportSuffix = ".losses";

    /// <summary>Skips a damaged file, and logs its name.</summary>
    public List<byte[]> ReadLossReports() => GuardDiskAccess(() =>
    {
        var reports = new List<byte[]>();
        foreach (var path in _environment.Disk.Files(FullPath).Where(IsLossReport))
        {
            var bytes = _environment.Disk.ReadAll(path);
            var isIntact = bytes.Length >= sizeof(uint)
                && BinaryPrimitives.ReadUInt32BigEndian(bytes) == Crc32C.Compute(bytes.AsSpan(sizeof(uint)));
            if (isIntact)
            {
                reports.Add(bytes[sizeof(uint)..]);
            }
            else
            {
                StorageEvents.Unreadable(_environment.Logger, path);
            }
        }

        return reports;
    });

    /// <summary>Replaces a partition's report, and makes it durable.</summary>
    public void WriteLossReport(Guid topicId, int partition, ReadOnlyMemory<byte> report) => GuardDiskAccess(() =>
    {
        var bytes = new byte[sizeof(uint) + report.Length];
        BinaryPrimitives.WriteUInt32BigEndian(bytes, Crc32C.Compute(report.Span));
        report.CopyTo(bytes.AsMemory(sizeof(uint)));
        _environment.Disk.Replace(GetLossReportPath(topicId, partition), bytes, sync: true);
    });

    /// <summary>Syncs the deletion, so that a power cut does not bring an acknowledged loss back.</summary>
    public void DeleteLossReports(IEnumerable<(Guid TopicId, int Partition)> partitions) => GuardDiskAccess(() =>
    {
        foreach (var (topicId, partition) in partitions)
        {
            _environment.Disk.DeleteFile(GetLossReportPath(topicId, partition));
        }

        _environment.Disk.SyncFolder(FullPath);
    });

    /// <summary>Call it once the cut is reported, or other replicas have made up for it.</summary>
    public void ForgetSuspectCut(Log log) => GuardDiskAccess(() => SuspectCut.Delete(_environment.Disk, log.Folder));

    private static bool IsLossReport(string path) => path.EndsWith(LossReportSuffix, StringComparison.Ordinal);

    private string GetLossReportPath(Guid topicId, int partition) =>
        Path.Combine(FullPath, FormattableString.Invariant($"{topicId:N}-{partition}{LossReportSuffix}"));
}
