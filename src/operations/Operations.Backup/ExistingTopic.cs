using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Backup;

/// <summary>A topic of the backup as the target cluster has it before a restore.</summary>
/// <param name="Starts">The log start offsets, by partition.</param>
/// <param name="Ends">The end offsets, by partition.</param>
/// <param name="Settings">Those that a restore depends on; empty if the user may not read them.</param>
internal sealed record ExistingTopic(
    IReadOnlyList<long> Starts, IReadOnlyList<long> Ends, IReadOnlyDictionary<string, ConfigEntry> Settings)
{
    private static readonly string[] SettingNames =
    [
        RestoreSettings.MaxMessageBytes, KeyIndexes.Setting, Standby.Setting, LogHistory.IdSetting, TopicForks.Setting,
        KeyPartitioner.Setting,
    ];

    public bool HasRecords => Ends.Where((end, number) => end > Starts.ElementAtOrDefault(number)).Any();

    public SiteRole Role => Standby.Parse(FindSetting(Standby.Setting)).Role;

    /// <summary>Whether an interrupted restore has created the topic. This shows on Kafka too.</summary>
    public bool HasTemporarySettings =>
        Settings.GetValueOrDefault(RestoreSettings.MaxMessageBytes) is { Source: ConfigSource.Topic } limit
        && limit.Value == $"{RestoreSettings.MaxRecordBytes}";

    public static async Task<ExistingTopic> DescribeAsync(
        AdminClient admin, string topic, CancellationToken cancellation)
    {
        var starts = await admin.ListOffsetsAsync(topic, OffsetSpec.Earliest, cancellation: cancellation)
            .ConfigureAwait(false);
        var ends = await admin.ListOffsetsAsync(topic, OffsetSpec.Latest, cancellation: cancellation)
            .ConfigureAwait(false);
        var resource = ConfigResource.Topic(topic);
        var settings = await admin.DescribeConfigsAsync([resource], SettingNames, cancellation: cancellation)
            .ConfigureAwait(false);
        settings.ThrowUnless(ErrorCode.TopicAuthorizationFailed);
        return new ExistingTopic(
            [.. starts.OrderBy(start => start.Key).Select(start => start.Value.Offset ?? 0)],
            [.. ends.OrderBy(end => end.Key).Select(end => end.Value.Offset ?? 0)],
            settings.Values.GetValueOrDefault(resource) ?? new Dictionary<string, ConfigEntry>());
    }

    public string? FindSetting(string name) => Settings.GetValueOrDefault(name)?.Value;

    /// <summary>Whether the topic's newest fork is that of a restore of this very backup, finished or not.</summary>
    public bool IsRestoredFrom(BackupTopic saved)
    {
        if (TopicForks.Parse(FindSetting(TopicForks.Setting)).All is not [.., var newest])
        {
            return false;
        }

        var expected = TopicRestorePlan.ForkHistory(saved, DateTimeOffset.FromUnixTimeSeconds(newest.Id));
        return expected.ToSettings().All(setting => FindSetting(setting.Key) == setting.Value);
    }

    /// <summary>
    /// Whether the topic is a copy of the saved log, and still has records from before it forked. A restore of an
    /// earlier run leaves such a copy, and so does a forced cutover.
    /// </summary>
    public bool SharesRecordsWith(BackupTopic saved)
    {
        var history = LogHistory.Parse(Guid.Empty, FindSetting(LogHistory.IdSetting), FindSetting(TopicForks.Setting));
        var savedHistory = saved.History;
        if (history.LogId == Guid.Empty || history.LogId != savedHistory.LogId)
        {
            return false;
        }

        foreach (var (number, partition) in saved.Partitions.Index().Where(partition => partition.Item.Records > 0))
        {
            // A topic without a fork of its own may be the one that was backed up, which is no copy.
            if (history.FindDivergence(number, savedHistory.GetVersion(number)) is not { } fork)
            {
                continue;
            }

            var sharedStart = Math.Max(Starts[number], partition.Files[0].First);
            if (sharedStart < Math.Min(fork, partition.End))
            {
                return true;
            }
        }

        return false;
    }
}
