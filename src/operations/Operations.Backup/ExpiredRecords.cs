using System.Globalization;

namespace Milena.Operations.Backup;

/// <summary>
/// Finds the topics whose first records are older than their retention. Restored records keep their timestamps, so the
/// brokers would delete them within minutes.
/// </summary>
internal sealed class ExpiredRecords(IBackupStore store, DateTimeOffset now)
{
    public const string Policy = "cleanup.policy";
    public const string Retention = "retention.ms";

    private readonly BackupReader _reader = new(store, reportProgress: _ => { });

    /// <returns>Null if no topic is known to have such records.</returns>
    public async Task<string?> DescribeAsync(List<TopicRestorePlan> plans, CancellationToken cancellation)
    {
        var topics = new List<string>();
        foreach (var plan in plans)
        {
            if (await HasExpiredRecordAsync(plan, cancellation).ConfigureAwait(false))
            {
                topics.Add(plan.Name);
            }
        }

        if (topics.Count == 0)
        {
            return null;
        }

        return $"These topics have records that are older than their retention: {string.Join(", ", topics)}. The "
            + $"brokers may delete those within minutes. To keep them, restore with --set {Retention}=-1, or set that "
            + "on a topic that exists.";
    }

    private static string? FindSetting(TopicRestorePlan plan, string name) =>
        plan.Definition is { } created ? created.Configs!.GetValueOrDefault(name) : plan.Existing!.FindSetting(name);

    /// <returns>Null if the topic deletes no record by its age, or its settings are unknown.</returns>
    private static long? FindRetentionMs(TopicRestorePlan plan)
    {
        var deletes = FindSetting(plan, Policy)?.Contains("delete", StringComparison.Ordinal) == true;
        if (!deletes || !long.TryParse(FindSetting(plan, Retention), CultureInfo.InvariantCulture, out var retentionMs))
        {
            return null;
        }

        return retentionMs >= 0 ? retentionMs : null;
    }

    private async Task<bool> HasExpiredRecordAsync(TopicRestorePlan plan, CancellationToken cancellation)
    {
        if (FindRetentionMs(plan) is not { } retentionMs)
        {
            return false;
        }

        foreach (var (number, partition) in plan.Saved.Partitions.Index())
        {
            var start = plan.KeepsOffsets ? plan.GetLogStartOffset(partition) : 0;
            var firstAgeMs = await _reader.ReadRecordsAsync(plan.Saved, number, cancellation)
                .Where(record => record.Offset >= start)
                .Select(record => (now - record.Timestamp).TotalMilliseconds)
                .FirstOrDefaultAsync(cancellation)
                .ConfigureAwait(false);
            if (firstAgeMs > retentionMs)
            {
                return true;
            }
        }

        return false;
    }
}
