using Milena.Sql.Execution;

namespace Milena.Sql.Server.Mirroring;

/// <summary>Says why a copied query does not run here yet, and what starts it.</summary>
internal static class HandoverNotes
{
    public static string FormatResume(Plan query) => $"RESUME {QuoteId(query)};";

    public static string FormatPause(Plan query) => $"PAUSE {QuoteId(query)};";

    public static StatementNote? FindObstacle(Plan query, IReadOnlyDictionary<string, MirroredSqlTopic> topics)
    {
        if (query.Sources.Append(query.Sink).FirstOrDefault(used => !topics.ContainsKey(used.Topic)) is { } unknown)
        {
            return new(query.Id, $"The query stays paused: the mirror has not got the topic {unknown.Topic}.");
        }

        if (query.Problem is { } problem)
        {
            return new(query.Id, $"The query cannot run here. {problem}", NeedsUser: true);
        }

        return null;
    }

    public static StatementNote? FindIdleNote(Plan query, IReadOnlyDictionary<string, MirroredSqlTopic> topics) =>
        topics[query.Sink.Topic].IdleQueries.Contains(query.Id)
            ? new(query.Id, $"It was paused at the source, and stays so. Start it with: {FormatResume(query)}")
            : null;

    public static StatementNote CreateMissingStateNote(Plan query, bool isCutOver) => new(
        query.Id,
        $"The query has state, which is not copied, and stays paused. After the cutover of {query.Sink.Topic}, "
            + $"{FormatResume(query)} computes its results again from the records that its topics still have, and "
            + "writes them again.",
        NeedsUser: isCutOver);

    public static StatementNote CreateEarlyStartNote(Plan query)
    {
        var advice = query.IsPaused ? "" : " It cannot write until then: PAUSE it here.";
        var text = "The query was started or changed here, so its offsets are no longer copied. After the cutover of "
            + $"{query.Sink.Topic}, it repeats the results that the source has written since.{advice}";
        return new StatementNote(query.Id, text, NeedsUser: !query.IsPaused);
    }

    public static string DescribePendingHandover(string topic, bool runsAtSource, bool isCutOver)
    {
        if (runsAtSource)
        {
            var cutoverAdvice = isCutOver ? "" : $", and cut over {topic}";
            return $"The query runs at the source. To move it, pause it there{cutoverAdvice}.";
        }

        var condition = isCutOver ? "its last offsets have arrived" : $"{topic} is cut over";
        return $"The query continues here when {condition}.";
    }

    private static string QuoteId(Plan query) => $"`{query.Id.Replace("`", "``", StringComparison.Ordinal)}`";
}
