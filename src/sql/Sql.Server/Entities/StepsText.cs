using System.Text;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;

namespace Milena.Sql.Server.Entities;

/// <summary>Writes the steps of a query as a tree, the last one first, as ksqlDB shows its execution plans.</summary>
internal static class StepsText
{
    /// <param name="sink">Has an empty name if the results go to a client.</param>
    public static string Of(Query query, IReadOnlyList<Source> sources, Source sink)
    {
        var text = new StringBuilder();
        var depth = 0;
        void Step(string name, string? schema = null) => text.Append('\t', 2 * depth++)
            .Append(" > [ ")
            .Append(name)
            .Append(" ]")
            .Append(schema is null ? "" : $" | Schema: {schema}")
            .Append('\n');

        if (sink.Name.Length > 0)
        {
            Step("SINK", sink.Schema);
        }

        Step("PROJECT", sink.Schema);
        if (query.Having is not null)
        {
            Step("FILTER");
        }

        if (query.GroupBy.Count > 0)
        {
            Step("AGGREGATE");
            Step("GROUP_BY");
        }

        if (query.PartitionBy.Count > 0)
        {
            Step("REKEY");
        }

        if (query.Where is not null)
        {
            Step("FILTER");
        }

        for (var i = sources.Count - 1; i > 0; i--)
        {
            Step("JOIN");
            Step("SOURCE", sources[i].Schema);
            depth--;
        }

        Step("SOURCE", sources[0].Schema);
        return text.ToString();
    }
}
