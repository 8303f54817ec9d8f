using Milena.Operations.Groups;
using Milena.Operations.Sql;
using Milena.WebConsole.Components.Shared;
using Milena.WebConsole.Texts;

namespace Milena.WebConsole.Components.Pages.Sql;

/// <summary>Describes the state of a persistent query for users who are not familiar with Kafka.</summary>
internal static class QueryLabels
{
    /// <param name="lag">The lag of the query's consumer group; null if the user may not see it.</param>
    public static string Explain(CatalogQuery query, GroupLag? lag)
    {
        var stateFormat = query.State switch
        {
            "RUNNING" => SqlTexts.QueryRuns,
            "PAUSED" => SqlTexts.QueryPauses,
            "ERROR" => SqlTexts.QueryFails,
            "UNRESPONSIVE" => SqlTexts.QueryNodeNotResponding,
            _ => "",
        };
        var progress = lag switch
        {
            { Records: > 0 } => string.Format(null, SqlTexts.QueryLag, Amounts.Count(lag.Records)),
            { Partitions.Count: > 0 } when lag.Partitions.All(partition => partition.End is not null) =>
                SqlTexts.QueryHasReadAll,
            { Partitions.Count: 0 } when query.State == "RUNNING" => SqlTexts.QueryHasNoProgress,
            _ => "",
        };
        var state = string.Format(
            null, stateFormat, string.Join(", ", query.Reads), string.Join(", ", query.Writes), query.Id);
        return $"{state} {progress}".Trim();
    }
}
