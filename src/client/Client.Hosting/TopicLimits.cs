using System.Globalization;
using Milena.Model;

namespace Milena.Client.Hosting;

/// <summary>The settings of a topic that decide which records it takes, and for how long it keeps them.</summary>
internal sealed class TopicLimits(IReadOnlyDictionary<string, string?> settings)
{
    public const string MaxBytesSetting = "max.message.bytes";
    public const string PolicySetting = "cleanup.policy";
    public const string RetentionMsSetting = "retention.ms";
    public const string RetentionBytesSetting = "retention.bytes";

    /// <summary>Null if the cluster does not say.</summary>
    public int? MaxBytes => (int?)FindLimit(MaxBytesSetting);

    /// <summary>Null if records do not expire.</summary>
    public long? RetentionMs => HasPolicy("delete") ? FindLimit(RetentionMsSetting) : null;

    public bool HasUnlimitedRetention => settings.GetValueOrDefault(RetentionMsSetting) == "-1";

    public bool HasSizeRetention => HasPolicy("delete") && FindLimit(RetentionBytesSetting) is not null;

    public bool IsCompacted => HasPolicy("compact");

    public string? ScheduleTarget => settings.GetValueOrDefault(Schedules.TargetSetting);

    /// <returns>The topics that exist, and whose settings the client may read.</returns>
    /// <exception cref="ClientException">The cluster does not respond.</exception>
    public static async Task<Dictionary<string, TopicLimits>> ReadAsync(
        MilenaClient client, IEnumerable<string> topics, CancellationToken cancellation)
    {
        var results = await client.Admin
            .DescribeConfigsAsync(topics.Distinct().Select(ConfigResource.Topic), cancellation: cancellation)
            .ConfigureAwait(false);
        var outage = results.Errors.Values.FirstOrDefault(
            error => error.IsRetriable && error.Code != ErrorCode.UnknownTopicOrPartition);
        if (outage is not null)
        {
            throw outage;
        }

        return results.Values.ToDictionary(
            topic => topic.Key.Name,
            topic => new TopicLimits(topic.Value.ToDictionary(setting => setting.Key, setting => setting.Value.Value)));
    }

    private bool HasPolicy(string policy) =>
        settings.GetValueOrDefault(PolicySetting)?.Contains(policy, StringComparison.Ordinal) is true;

    private long? FindLimit(string name)
    {
        var isNumber = long.TryParse(settings.GetValueOrDefault(name), CultureInfo.InvariantCulture, out var limit);
        return isNumber && limit >= 0 ? limit : null;
    }
}
