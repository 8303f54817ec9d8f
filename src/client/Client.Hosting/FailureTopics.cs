using System.Globalization;
using Microsoft.Extensions.Logging;
using Milena.Model;

namespace Milena.Client.Hosting;

/// <summary>
/// Creates a consumer's missing retry, schedule and dead-letter topics, and checks those that exist. It changes no
/// topic, and only warns of one that the client may not create or describe.
/// </summary>
internal sealed partial class FailureTopics(
    MilenaClient client, IReadOnlySet<string> sources, HostedConsumerOptions options, ILogger logger)
{
    /// <summary>How long a due record of a new retry topic waits at least for a consumer that is down.</summary>
    private static readonly TimeSpan MinDowntime = TimeSpan.FromDays(7);

    /// <summary>In the order of their creation, because a schedule topic needs its target.</summary>
    public IReadOnlyList<string> Names =>
    [
        .. options.RetryTopics.SelectMany(retry => new[] { retry.Name, retry.ScheduleTopic })
            .Append(options.DeadLetterTopic)
            .OfType<string>(),
    ];

    /// <exception cref="InvalidOperationException">A retry topic would lose records.</exception>
    /// <exception cref="ClientException">The cluster does not respond.</exception>
    public async Task PrepareAsync(CancellationToken cancellation)
    {
        if (Names.Count == 0)
        {
            return;
        }

        var existing = await TopicLimits.ReadAsync(client, [.. sources, .. Names], cancellation).ConfigureAwait(false);
        var sourceMaxBytes = sources.Max(source => existing.GetValueOrDefault(source)?.MaxBytes);
        foreach (var name in Names)
        {
            if (existing.TryGetValue(name, out var limits))
            {
                CheckTopic(name, limits, sourceMaxBytes);
            }
            else
            {
                await TryCreateTopicAsync(name, sourceMaxBytes, cancellation).ConfigureAwait(false);
            }
        }
    }

    private static void ThrowIfLosesRecords(RetryTopic retry, TopicLimits limits)
    {
        if (limits.IsCompacted)
        {
            throw new InvalidOperationException(
                $"The retry topic '{retry.Name}' is compacted, so a failed record would delete the waiting ones "
                    + "of its key. Set its cleanup.policy to delete.");
        }

        if (limits.RetentionMs <= retry.WaitInTopic.TotalMilliseconds)
        {
            throw new InvalidOperationException(
                $"The retry topic '{retry.Name}' would delete records before their delay of {retry.Delay} is over. "
                    + $"Raise its retention.ms, which is {limits.RetentionMs}.");
        }
    }

    private static string FormatNumber(long number) => number.ToString(CultureInfo.InvariantCulture);

    private RetryTopic? FindRetryTopic(string name) => options.RetryTopics.FirstOrDefault(retry => retry.Name == name);

    private string? FindScheduleTarget(string name) =>
        options.RetryTopics.FirstOrDefault(retry => retry.ScheduleTopic == name)?.Name;

    private void CheckTopic(string name, TopicLimits limits, int? sourceMaxBytes)
    {
        if (FindRetryTopic(name) is { } retry)
        {
            ThrowIfLosesRecords(retry, limits);
            if (limits.HasSizeRetention)
            {
                Unsuitable(logger, name, "its retention.bytes can delete records before they are due");
            }
        }

        if (FindScheduleTarget(name) is { } target && limits.ScheduleTarget != target)
        {
            Unsuitable(logger, name, $"its {Schedules.TargetSetting} is not {target}, so it gets no records");
        }

        if (name == options.DeadLetterTopic && limits.IsCompacted)
        {
            Unsuitable(logger, name, "it is compacted, so it needs keys, and keeps one dead letter of each");
        }

        if (limits.MaxBytes < sourceMaxBytes)
        {
            Unsuitable(logger, name, $"its max.message.bytes is below the {sourceMaxBytes} of the consumer's topics");
        }
    }

    private async Task TryCreateTopicAsync(string name, int? sourceMaxBytes, CancellationToken cancellation)
    {
        if (!client.Options.AllowTopicCreation)
        {
            NotPrepared(logger, name, "it is missing or may not be described, and AllowTopicCreation is false");
            return;
        }

        try
        {
            // A dry run returns the cluster's defaults, which the new topic's limits must not fall below.
            var dryRun = await client.Admin.CreateTopicsAsync([new NewTopic(name)], validateOnly: true, cancellation)
                .ConfigureAwait(false);
            var defaults = new TopicLimits(dryRun[name].Configs ?? new Dictionary<string, string?>());
            var topic = new NewTopic(name) { Configs = ChooseSettings(name, defaults, sourceMaxBytes) };
            await client.Admin.EnsureTopicsAsync([topic], cancellation).ConfigureAwait(false);
        }
        catch (ClientException e) when (!e.IsRetriable)
        {
            NotPrepared(logger, name, e.Message);
        }
    }

    private Dictionary<string, string> ChooseSettings(string name, TopicLimits defaults, int? sourceMaxBytes)
    {
        var settings = new Dictionary<string, string> { [TopicLimits.PolicySetting] = "delete" };
        if (new[] { sourceMaxBytes, defaults.MaxBytes }.Max() is { } maxBytes)
        {
            settings[TopicLimits.MaxBytesSetting] = FormatNumber(ForwardedSize.AddHeadroom(maxBytes));
        }

        if (FindScheduleTarget(name) is { } target)
        {
            settings[TopicLimits.PolicySetting] = "compact";
            settings[Schedules.TargetSetting] = target;
            // The cluster's default may be below the minimum for schedule topics.
            settings["delete.retention.ms"] = FormatNumber(TimeSpan.MillisecondsPerDay);
        }
        else if (FindRetryTopic(name) is { } retry)
        {
            var neededMs = (long)(retry.WaitInTopic + MinDowntime).TotalMilliseconds;
            var retentionMs = defaults.HasUnlimitedRetention ? -1 : Math.Max(defaults.RetentionMs ?? 0, neededMs);
            settings[TopicLimits.RetentionMsSetting] = FormatNumber(retentionMs);
            settings[TopicLimits.RetentionBytesSetting] = "-1";
        }

        return settings;
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "The topic {Topic} does not suit failed records: {Reason}")]
    private static partial void Unsuitable(ILogger logger, string topic, string reason);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The topic {Topic} for failed records was neither created nor checked: {Reason}")]
    private static partial void NotPrepared(ILogger logger, string topic, string reason);
}
