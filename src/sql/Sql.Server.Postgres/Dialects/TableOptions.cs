using Milena.Sql.Parsing;
using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Parsing;

namespace Milena.Sql.Server.Postgres.Dialects;

/// <summary>
/// Writes what a session has decided into the WITH clause of CREATE TABLE … AS. The stored text then creates the same
/// table on every port, for example after <c>milena export</c>.
/// </summary>
internal static class TableOptions
{
    public static CreateView Add(CreateView table, string name, string value)
    {
        var option = $"{name.ToLowerInvariant()} = '{value.Replace("'", "''", StringComparison.Ordinal)}'";
        var last = PgLexer.Scan(table.Text).TakeWhile(token => !token.Is("AS")).Last();
        // With options, the last token is the parenthesis that closes them.
        var text = table.Properties.Count > 0
            ? table.Text.Insert(last.Start, $", {option}")
            : table.Text.Insert(last.End, $" WITH ({option})");
        return PostgresViews.Instance.ReadTableAs(text);
    }
}
