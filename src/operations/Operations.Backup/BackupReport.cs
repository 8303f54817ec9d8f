namespace Milena.Operations.Backup;

/// <summary>What a run has copied, and what it could not.</summary>
/// <param name="progress">Receives the number of offsets done and their total.</param>
internal sealed class BackupReport(Action<long, long>? progress)
{
    public const string SplitTransactions =
        "The backup may have only a part of the transactions that ended during it. After a restore, exactly-once "
        + "applications then process some records twice. To prevent this, stop them during the backup. Or, on Milena, "
        + "back up without --no-pause, as a user with Describe on all transactional ids and Alter on the cluster.";

    private long _offsetsDone;

    /// <summary>What the backup lacks. The manifest keeps these sentences, and a restore repeats them.</summary>
    public List<string> Warnings { get; } = [];

    /// <summary>What fails the run after everything else is saved.</summary>
    public List<string> Failures { get; } = [];

    /// <inheritdoc cref="BackupResult.SkippedOffsets"/>
    public long SkippedOffsets { get; set; }

    /// <summary>The number of offsets to copy, as it was when each topic was first seen.</summary>
    public long TotalOffsets { get; set; }

    public void ReportProgress(long offsets)
    {
        _offsetsDone += offsets;
        progress?.Invoke(Math.Min(_offsetsDone, TotalOffsets), TotalOffsets);
    }
}
