using System.Text;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;

namespace Milena.Sql.Server.Entities;

/// <summary>Formats a query's execution plan as ksqlDB does: as a tree from the sink down to the sources.</summary>
internal static class StepsText
{
    /// <param name="sink">The query's output. Its name is empty if the results go to a client.</param>
    public static string Of(Query query, IReadOnlyList<Source> sources, Source sink)
    {
        var text = new StringBuilder();
        var depth = 0;

        void AppendStep(string name, string? schema = null)
        {
            text.Append('\t', 2 * depth).Append(" > [ ").Append(name).Append(" ]");
            if (schema is not null)
            {
                text.Append(" | Schema: ").Append(schema);
            }

            text.Append('\n');
            depth++;
        }

        if (sink.Name.Length > 0)
        {
            AppendStep("SINK", sink.Schema);
        }

        AppendStep("PROJECT", sink.Schema);
        if (query.Having is not null)
        {
            AppendStep("FILTER");
        }

        if (query.GroupBy.Count > 0)
        {
            AppendStep("AGGREGATE");
            AppendStep("GROUP_BY");
        }

        if (query.PartitionBy.Count > 0)
        {
            AppendStep("REKEY");
        }

        if (query.Where is not null)
        {
            AppendStep("FILTER");
        }

        for (var i = sources.Count - 1; i > 0; i--)
        {
            AppendStep("JOIN");
            AppendStep("SOURCE", sources[i].Schema);
            // The two inputs of a join are siblings.
            depth--;
        }

        AppendStep("SOURCE", sources[0].Schema);
        return text.ToString();
    }
}
