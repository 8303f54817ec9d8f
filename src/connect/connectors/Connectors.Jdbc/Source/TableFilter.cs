using System.Text.RegularExpressions;

namespace Milena.Connectors.Jdbc;

/// <summary>A table to read, and the topic for its rows.</summary>
internal sealed record TableTopic(TableName Table, string Topic);

/// <summary>Selects the tables that match the settings.</summary>
internal sealed class TableFilter(ConfigValues config, Dialect dialect)
{
    private const int MaxTopicLength = 249;

    private static readonly TimeSpan RegexTimeout = TimeSpan.FromSeconds(1);

    private readonly IReadOnlyList<string> _include = ReadNames(config, SourceConfig.Include);
    private readonly IReadOnlyList<string> _exclude = ReadNames(config, SourceConfig.Exclude);
    private readonly List<Regex> _includePatterns =
        [.. ReadNames(config, SourceConfig.IncludePatterns).Select(Compile)];
    private readonly List<Regex> _excludePatterns =
        [.. ReadNames(config, SourceConfig.ExcludePatterns).Select(Compile)];
    private readonly HashSet<string> _types =
        new(config.GetList(SourceConfig.TableTypes), StringComparer.OrdinalIgnoreCase);
    private readonly string? _catalog = config.Find(SourceConfig.Catalog);
    private readonly string? _schema = config.Find(SourceConfig.SchemaPattern);
    private readonly string _prefix = config.Find(SourceConfig.Prefix) ?? "";

    public static Regex Compile(string pattern) => new($"^(?:{pattern})$", RegexOptions.CultureInvariant, RegexTimeout);

    /// <param name="missing">The names in <c>table.whitelist</c> that match no table.</param>
    public IReadOnlyList<TableTopic> Choose(IReadOnlyList<TableEntry> tables, out IReadOnlyList<string> missing)
    {
        var candidates = tables.Where(
            table => MatchesLikePattern(_catalog, table.Name.Catalog)
                && MatchesLikePattern(_schema, table.Name.Schema)).ToList();
        missing = [];
        IEnumerable<TableEntry> chosen;
        if (_include.Count > 0)
        {
            var found = _include.Select(name => (Name: name, Tables: FindTablesByName(candidates, name))).ToList();
            missing = [.. found.Where(entry => entry.Tables.Count == 0).Select(entry => entry.Name)];
            chosen = found.SelectMany(entry => entry.Tables).Distinct();
        }
        else
        {
            // Partitions have the type PARTITION and are not selected here: their rows are read through the parent
            // table.
            chosen = candidates.Where(
                table => _types.Contains(table.Type) && (table.Reach != Reach.Named || _catalog is not null));
        }

        var wanted = chosen
            .Where(table => _includePatterns.Count == 0 || MatchesAny(_includePatterns, table.Name))
            .Where(
                table => !MatchesAny(_excludePatterns, table.Name)
                    && !_exclude.Any(name => IsNamed(table.Name, name, StringComparison.Ordinal)))
            .ToList();
        return [.. wanted.Select(table => new TableTopic(table.Name, GetTopicName(table, wanted)))];
    }

    /// <summary>
    /// Makes a valid topic name: replaces illegal characters with underscores, and truncates a long name.
    /// </summary>
    public static string SanitizeTopicName(string topic)
    {
        var legal = string.Concat(topic.Select(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-' ? c : '_'));
        return legal.Length > MaxTopicLength ? legal[..MaxTopicLength] : legal;
    }

    private static bool MatchesAny(IEnumerable<Regex> patterns, TableName table) =>
        patterns.Any(pattern => pattern.IsMatch(table.ToString()) || pattern.IsMatch(table.Name));

    /// <summary>
    /// The topic for a table. Tables with the same name get their schema as a prefix, except in the default schema, so
    /// that their rows do not mix.
    /// </summary>
    private string GetTopicName(TableEntry table, IReadOnlyList<TableEntry> all)
    {
        var usesUnqualifiedName = table.Reach == Reach.Default
            || !all.Any(other => other != table && other.Name.Name == table.Name.Name);
        if (usesUnqualifiedName)
        {
            return SanitizeTopicName(_prefix + table.Name.Name);
        }

        return SanitizeTopicName(_prefix + $"{table.Name.Schema ?? table.Name.Catalog}.{table.Name.Name}");
    }

    private List<TableEntry> FindTablesByName(IReadOnlyList<TableEntry> tables, string name)
    {
        foreach (var comparison in new[] { StringComparison.Ordinal, StringComparison.OrdinalIgnoreCase })
        {
            var found = tables.Where(table => HasAllowedType(table) && IsNamed(table.Name, name, comparison)).ToList();
            var isQualifiedName = found.Any(table =>
                table.Name.ToString().Equals(name, comparison) && table.Name.ToString() != table.Name.Name);
            if (found.Count > 0 && !isQualifiedName)
            {
                // An unqualified name prefers the default schema, and never matches a table in another database.
                var nearest = found.Min(table => table.Reach);
                found = [.. found.Where(table => table.Reach == nearest && nearest != Reach.Named)];
            }

            if (found.Count > 0)
            {
                return found;
            }
        }

        return [];
    }

    private bool HasAllowedType(TableEntry table) =>
        _types.Contains(table.Type) || (table.Type == "PARTITION" && _types.Contains("TABLE"));

    private bool IsNamed(TableName table, string name, StringComparison comparison) =>
        name.Equals(table.Name, comparison)
        || name.Equals(table.ToString(), comparison)
        || name.Equals(dialect.Quote(table), comparison)
        || name.Equals(dialect.Quote(table.Name), comparison)
        || (table.Catalog is not null
            && table.Schema is not null
            && name.Equals($"{table.Schema}.{table.Name}", comparison));

    private static bool MatchesLikePattern(string? pattern, string? name)
    {
        if (string.IsNullOrEmpty(pattern))
        {
            return true;
        }

        var regex = Regex.Escape(pattern).Replace("%", ".*").Replace("_", ".");
        return Regex.IsMatch(name ?? "", $"^{regex}$", RegexOptions.CultureInvariant, RegexTimeout);
    }

    private static IReadOnlyList<string> ReadNames(ConfigValues config, string setting) =>
        [.. config.GetList(setting).Where(name => name.Length > 0)];
}
