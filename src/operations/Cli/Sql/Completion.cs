using System.Text.RegularExpressions;
using Milena.Client.Sql;
using Milena.Operations.Sql;

namespace Milena.Cli.Sql;

/// <summary>Finds completions: SQL keywords, and the names that the server has.</summary>
/// <param name="client">Returns the current client.</param>
internal sealed partial class Completion(Func<SqlClient> client)
{
    /// <summary>A short timeout, so that a slow server does not block typing.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    private string[]? _sources;
    private string[]? _functions;
    private readonly Dictionary<string, string[]> _columns = [];

    /// <summary>Where the word begins that ends at the cursor.</summary>
    public static int StartOf(string text, int cursor)
    {
        var start = cursor;
        while (start > 0 && (char.IsLetterOrDigit(text[start - 1]) || text[start - 1] is '_' or '`'))
        {
            start--;
        }

        return start;
    }

    /// <summary>Clears the cached names, which may have changed.</summary>
    public void Forget()
    {
        _sources = null;
        _functions = null;
        _columns.Clear();
    }

    /// <returns>The candidates for the word that ends at the cursor, the most likely first.</returns>
    public async Task<IReadOnlyList<string>> FindAsync(string text, int cursor)
    {
        var start = StartOf(text, cursor);
        var word = text[start..cursor];
        var sources = await SourcesAsync();
        IEnumerable<string> found = NeedsSource().IsMatch(text[..start])
            ? sources
            : [.. await ColumnsAsync(text, sources), .. SqlWords.Phrases, .. await FunctionsAsync(), .. sources];
        return [.. found.Where(item => item.TrimStart('`').StartsWith(word.TrimStart('`'), StringComparison.OrdinalIgnoreCase)).Distinct()];
    }

    private async Task<string[]> SourcesAsync() => _sources ??= await TryAsync(async cancellationToken =>
        [
            .. (await client().ListStreamsAsync(cancellationToken))
                .Concat(await client().ListTablesAsync(cancellationToken))
                .Select(source => SqlNames.Quoted(source.Name))
        ]);

    private async Task<string[]> FunctionsAsync() => _functions ??= await TryAsync(async cancellationToken =>
        [
            .. (await client().ExecuteAsync("LIST FUNCTIONS;", cancellationToken))
                .SelectMany(
                    result => ResponseParser.ListOf(ResponseParser.PropertyOf(result.Json, "functions"),
                        function => $"{ResponseParser.TextOf(function, "name")}("))
        ]);

    /// <summary>The columns of the sources that the statement names.</summary>
    private async Task<IReadOnlyList<string>> ColumnsAsync(string text, string[] sources)
    {
        var columns = new List<string>();
        foreach (var source in Name()
            .Matches(text)
            .Select(name => name.Value)
            .Distinct()
            .Select(name => Array.Find(sources, source => source.Equals(name, StringComparison.OrdinalIgnoreCase)))
            .OfType<string>())
        {
            if (!_columns.TryGetValue(source, out var own))
            {
                _columns[source] = own = await TryAsync(
                    async cancellationToken =>
                        [.. (await client().DescribeAsync(source, cancellationToken)).Columns.Select(column => SqlNames.Quoted(column.Name))]);
            }

            columns.AddRange(own);
        }

        return columns;
    }

    /// <returns>Empty if the server does not respond. The user continues typing, and the next statement reports the error.</returns>
    private static async Task<string[]> TryAsync(Func<CancellationToken, Task<string[]>> ask)
    {
        using var timeout = new CancellationTokenSource(Timeout);
        try
        {
            return await ask(timeout.Token);
        }
        catch (Exception e) when (e is SqlClientException or HttpRequestException or OperationCanceledException)
        {
            return [];
        }
    }

    [GeneratedRegex(@"\b(FROM|JOIN|INTO|DESCRIBE|EXTENDED|DROP\s+(STREAM|TABLE)(\s+IF\s+EXISTS)?)\s+$", RegexOptions.IgnoreCase)]
    private static partial Regex NeedsSource();

    [GeneratedRegex(@"`[^`]+`|\w+")]
    private static partial Regex Name();
}
