using Milena.Client.Sql;

namespace Milena.Operations.Sql;

/// <summary>The suggestions for SQL auto-completion.</summary>
/// <param name="Phrases">SQL keywords and keyword phrases.</param>
public sealed record SqlVocabulary(
    IReadOnlyList<string> Phrases, IReadOnlyList<string> Functions, IReadOnlyList<KnownSource> Sources)
{
    /// <summary>At most this many streams and tables are offered for completion.</summary>
    private const int MaxSources = 500;

    /// <exception cref="SqlClientException">The server refuses the request.</exception>
    public static async Task<IReadOnlyList<string>> LoadFunctionsAsync(
        SqlClient sql, CancellationToken cancellation = default)
    {
        var results = await sql.ExecuteAsync("LIST FUNCTIONS;", cancellation);
        var lists = results.Select(result => ResponseParser.GetPropertyOrDefault(result.Json, "functions"));
        return
        [
            .. lists.SelectMany(
                list => ResponseParser.ParseList(list, function => ResponseParser.GetText(function, "name"))),
        ];
    }

    public static SqlVocabulary Of(SqlCatalog catalog, IReadOnlyList<string> functions) =>
        new(SqlWords.Phrases, functions, [.. catalog.Sources.Take(MaxSources).Select(ToKnownSource)]);

    private static KnownSource ToKnownSource(CatalogSource source)
    {
        var kind = source.IsTable ? "table" : "stream";
        var columns = source.Columns.Select(
            column => new KnownColumn(SqlNames.QuoteIfNeeded(column.Name), column.Type));
        return new KnownSource(source.Name, source.InSql, kind, [.. columns]);
    }
}

/// <param name="InSql">The name as written in a statement.</param>
/// <param name="About">"stream" or "table".</param>
public sealed record KnownSource(string Name, string InSql, string About, IReadOnlyList<KnownColumn> Columns);

/// <param name="Name">The name as written in a statement.</param>
public sealed record KnownColumn(string Name, string Type);
