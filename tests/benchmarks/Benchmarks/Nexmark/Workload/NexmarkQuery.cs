using System.Text.RegularExpressions;

namespace Milena.Benchmarks.Nexmark;

/// <param name="Sql">
/// The query in PostgreSQL's dialect. Milena maintains it as a materialized view. Run once, it gives the expected rows.
/// </param>
internal sealed record NexmarkQuery(string Name, string Title, string Sql)
{
    /// <summary>Whether the view drops the state of past windows.</summary>
    public bool HasWindows { get; init; }

    /// <summary>
    /// A statement in ksqlDB's dialect that takes the place of the view. <c>{0}</c> is the name of its result.
    /// </summary>
    public string? Statement { get; init; }

    /// <summary>Whether the statement runs in one task, as a view does.</summary>
    public bool IsSingleTask { get; init; }

    /// <summary>Selects the columns of <see cref="Sql"/> from the statement's result.</summary>
    public string Columns { get; init; } = "*";

    /// <summary>The query for Flink, if it needs more than other spellings of functions.</summary>
    public string? FlinkSql { get; init; }

    /// <summary>How many leading columns identify a row that is updated; 0 if rows are only added.</summary>
    public int KeyColumns { get; init; }

    public FlinkOutput FlinkOutput { get; init; }

    public IEnumerable<string> Topics =>
        Regex.Matches(Sql, @"(?:FROM |JOIN |tumble\(|hop\()(?:arriving_)?(person|auction|bid|side)\b")
            .Select(source => source.Groups[1].Value);

    public string StatementFor(string result) => Statement?.Replace("{0}", result, StringComparison.Ordinal)
        ?? $"CREATE MATERIALIZED VIEW {result} {(HasWindows ? "WITH (grace_period = '4 seconds') " : "")}AS {Sql}";

    public string DropStatementFor(string result) =>
        Statement is null ? $"DROP MATERIALIZED VIEW {result}" : $"DROP {Statement.Split(' ')[1]} {result} DELETE TOPIC";
}

internal enum FlinkOutput
{
    /// <summary>The sample's result is compared with Milena's.</summary>
    Comparable,

    /// <summary>The result depends on the clock.</summary>
    Unrepeatable,

    /// <summary>The rows go to CSV files, in a folder for each value of the last two columns.</summary>
    Files,
}
