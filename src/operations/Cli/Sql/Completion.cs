using System.Text.RegularExpressions;
using Milena.Client.Sql;
using Milena.Operations.Sql;

namespace Milena.Cli.Sql;

/// <summary>
/// Finds completions: SQL keywords, and the server's sources (streams and tables), columns and functions.
/// </summary>
/// <param name="client">Returns the current client.</param>
internal sealed partial class Completion(Func<SqlClient> client)
{
    /// <summary>A short timeout, so that a slow server does not block typing.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    private string[]? _sources;
    private string[]? _functions;
    private readonly Dictionary<string, string[]> _columns = [];

    /// <summary>Returns the start index of the word that ends at the cursor.</summary>
    public static int FindWordStart(string text, int cursor)
    {
        var start = cursor;
        while (start > 0 && IsWordCharacter(text[start - 1]))
        {
            start--;
        }

        return start;
    }

    /// <summary>Clears the cached names, which may have changed.</summary>
    public void ClearCache()
    {
        _sources = null;
        _functions = null;
        _columns.Clear();
    }

    /// <returns>The candidates for the word that ends at the cursor, the most likely first.</returns>
    public async Task<IReadOnlyList<string>> FindAsync(string text, int cursor)
    {
        var start = FindWordStart(text, cursor);
        var prefix = text[start..cursor].TrimStart('`');
        var sources = await GetSourceNamesAsync();
        List<string> candidates = [];
        if (!NeedsSource().IsMatch(text[..start]))
        {
            candidates.AddRange(await GetColumnNamesAsync(text, sources));
            candidates.AddRange(SqlWords.Phrases);
            candidates.AddRange(await GetFunctionNamesAsync());
        }

        candidates.AddRange(sources);
        return
        [
            .. candidates.Where(item => item.TrimStart('`').StartsWith(prefix, StringComparison.OrdinalIgnoreCase))
                .Distinct(),
        ];
    }

    private static bool IsWordCharacter(char character) => char.IsLetterOrDigit(character) || character is '_' or '`';

    private async Task<string[]> GetSourceNamesAsync() => _sources ??= await QueryOrEmptyAsync(ListSourcesAsync);

    private async Task<string[]> GetFunctionNamesAsync() => _functions ??= await QueryOrEmptyAsync(ListFunctionsAsync);

    /// <summary>The columns of the sources that the statement names.</summary>
    private async Task<IReadOnlyList<string>> GetColumnNamesAsync(string text, string[] sources)
    {
        var columns = new List<string>();
        foreach (var name in Name().Matches(text).Select(match => match.Value).Distinct())
        {
            var source = Array.Find(sources, candidate => candidate.Equals(name, StringComparison.OrdinalIgnoreCase));
            if (source is null)
            {
                continue;
            }

            if (!_columns.TryGetValue(source, out var sourceColumns))
            {
                sourceColumns = await QueryOrEmptyAsync(
                    cancellationToken => ListColumnsAsync(source, cancellationToken));
                _columns[source] = sourceColumns;
            }

            columns.AddRange(sourceColumns);
        }

        return columns;
    }

    private async Task<string[]> ListSourcesAsync(CancellationToken cancellationToken)
    {
        var streams = await client().ListStreamsAsync(cancellationToken);
        var tables = await client().ListTablesAsync(cancellationToken);
        return [.. streams.Concat(tables).Select(source => SqlNames.QuoteIfNeeded(source.Name))];
    }

    private async Task<string[]> ListFunctionsAsync(CancellationToken cancellationToken)
    {
        List<string> names = [];
        foreach (var result in await client().ExecuteAsync("LIST FUNCTIONS;", cancellationToken))
        {
            var functions = ResponseParser.GetPropertyOrDefault(result.Json, "functions");
            names.AddRange(
                ResponseParser.ParseList(functions, function => $"{ResponseParser.GetText(function, "name")}("));
        }

        return [.. names];
    }

    private async Task<string[]> ListColumnsAsync(string source, CancellationToken cancellationToken)
    {
        var description = await client().DescribeAsync(source, cancellationToken);
        return [.. description.Columns.Select(column => SqlNames.QuoteIfNeeded(column.Name))];
    }

    /// <returns>
    /// Empty if the server does not respond. The user continues typing, and the next statement reports the error.
    /// </returns>
    private static async Task<string[]> QueryOrEmptyAsync(Func<CancellationToken, Task<string[]>> query)
    {
        using var timeout = new CancellationTokenSource(Timeout);
        try
        {
            return await query(timeout.Token);
        }
        catch (Exception e) when (e is SqlClientException or HttpRequestException or OperationCanceledException)
        {
            return [];
        }
    }

    /// <summary>Matches text ending in a keyword that must be followed by a stream or table name.</summary>
    [GeneratedRegex(
        @"\b(FROM|JOIN|INTO|DESCRIBE|EXTENDED|DROP\s+(STREAM|TABLE)(\s+IF\s+EXISTS)?)\s+$", RegexOptions.IgnoreCase)]
    private static partial Regex NeedsSource();

    /// <summary>Matches an identifier, with or without backticks.</summary>
    [GeneratedRegex(@"`[^`]+`|\w+")]
    private static partial Regex Name();
}
