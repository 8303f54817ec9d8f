using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Backup;

/// <summary>A topic of the backup as the target cluster has it before a restore.</summary>
/// <param name="Ends">The end offsets, by partition.</param>
/// <param name="Settings">Those that a restore depends on; empty if the user may not read them.</param>
internal sealed record ExistingTopic(
    IReadOnlyList<long> Ends, bool HasRecords, IReadOnlyDictionary<string, ConfigEntry> Settings)
{
    private static readonly string[] SettingNames =
    [
        RestoreSettings.MaxMessageBytes, KeyIndexes.Setting, Standby.Setting, LogHistory.IdSetting, TopicForks.Setting,
        KeyPartitioner.Setting, ExpiredRecords.Policy, ExpiredRecords.Retention,
    ];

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
            [.. ends.OrderBy(end => end.Key).Select(end => end.Value.Offset ?? 0)],
            HasRecords: ends.Any(end => end.Value.Offset > starts[end.Key].Offset),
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
}
