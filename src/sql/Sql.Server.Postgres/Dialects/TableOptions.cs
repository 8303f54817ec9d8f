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

    /// <summary>Names the formats that the consumers of a table expect, unless the statement names its own.</summary>
    /// <remarks>KAFKA is the default of all sources, and holds few keys. The other keys are written as JSON.</remarks>
    public static CreateView AddFormats(CreateView table, string keyFormat, string valueFormat, ClientSession session)
    {
        table = AddFormat(table, "VALUE_FORMAT", valueFormat);
        var withKeyFormat = AddFormat(table, "KEY_FORMAT", keyFormat);
        var hasOtherKey = keyFormat == "KAFKA" && Validation.FindPlanError(withKeyFormat, session) is not null;
        return hasOtherKey ? table : withKeyFormat;
    }

    private static CreateView AddFormat(CreateView table, string option, string format)
    {
        var isNamed = table.Properties.ContainsKey(option) || table.Properties.ContainsKey("FORMAT");
        return isNamed || format == "JSON" ? table : Add(table, option, format);
    }
}
