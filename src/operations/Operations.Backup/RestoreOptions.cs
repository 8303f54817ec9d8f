namespace Milena.Operations.Backup;

/// <summary>How a backup is to be restored.</summary>
/// <param name="IsWanted">Chooses topics by their names.</param>
/// <param name="Settings">Settings for newly created topics. They override the settings in the backup.</param>
/// <param name="Append">Whether topics may already have records. The records of the backup are appended.</param>
/// <param name="TopicsOnly">Whether users, ACLs, quotas and the settings of brokers and groups are left out.</param>
/// <param name="CheckOnly">Whether to only check the files and the cluster, and change nothing.</param>
public sealed record RestoreOptions(
    Func<string, bool> IsWanted,
    IReadOnlyDictionary<string, string> Settings,
    bool Append = false,
    bool TopicsOnly = false,
    bool CheckOnly = false)
{
    /// <summary>
    /// Whether topics with a key index also get the records that the cluster had deleted. Their keys then have earlier
    /// versions.
    /// </summary>
    public bool IncludeDeleted { get; init; }

    /// <summary>The <see cref="BackupTopic.Generation"/> of the topics; null for the newest of each.</summary>
    public int? Generation { get; init; }

    /// <summary>
    /// Gets a description of what the restore may damage, before anything is changed. The result's notes repeat it.
    /// </summary>
    public Action<string>? ReportRisk { get; init; }
}

/// <param name="Notes">Messages about anything that could not be restored exactly.</param>
public sealed record RestoreResult(int Topics, long Records, int Groups, IReadOnlyList<string> Notes);
