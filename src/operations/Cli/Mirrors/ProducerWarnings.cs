using Milena.Client;

namespace Milena.Cli.Mirrors;

/// <summary>Finds what can go wrong for producers that follow a cutover without a restart.</summary>
internal static class ProducerWarnings
{
    private const string TimestampSetting = "message.timestamp.type";
    private const string Repeats = "A batch that a producer of the source resends here is stored twice";

    public static async Task<IReadOnlyList<string>> FindAsync(
        AdminClient admin, MirrorDescription mirror, IReadOnlyList<string> topics, bool isForced)
    {
        var warnings = new List<string>();
        if (await FindRepeatWarningAsync(admin, topics).ConfigureAwait(false) is { } repeats)
        {
            warnings.Add(repeats);
        }

        if (isForced && mirror.Settings.ContainsKey("schemas.url"))
        {
            warnings.Add(
                "The source's newest schemas may not have arrived. Restart the clients that used them: "
                + "their ids are unknown here, or in rare cases stand for other schemas.");
        }

        return warnings;
    }

    private static async Task<string?> FindRepeatWarningAsync(AdminClient admin, IReadOnlyList<string> topics)
    {
        try
        {
            var found = await admin.DescribeConfigsAsync([.. topics.Select(ConfigResource.Topic)], [TimestampSetting])
                .ConfigureAwait(false);
            var stamped = topics.Where(
                topic => found[ConfigResource.Topic(topic)][TimestampSetting].Value == "LogAppendTime").ToList();
            return stamped.Count == 0 ? null : $"{Repeats}, because of LogAppendTime in: {string.Join(", ", stamped)}.";
        }
        catch (ClientException e)
        {
            // The cutover has succeeded, so the command must not fail.
            return $"{Repeats} if its topic has LogAppendTime, which could not be checked: {e.Message}";
        }
    }
}
