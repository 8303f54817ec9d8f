using Milena.Sql.Dialects;

namespace Milena.Sql.Execution;

/// <summary>
/// The existing streams, tables, types and queries. Immutable: each statement produces a new catalog.
/// </summary>
internal sealed partial record Catalog
{
    /// <summary>The streams and tables by name.</summary>
    public IReadOnlyDictionary<string, Source> Sources { get; init; } = new Dictionary<string, Source>();

    /// <summary>
    /// For each plain view, and each source that a query created, the names of the relations that it is derived from.
    /// The dependency remains after the query has ended.
    /// </summary>
    public IReadOnlyDictionary<string, IReadOnlyCollection<string>> MadeOf { get; init; } =
        new Dictionary<string, IReadOnlyCollection<string>>();

    /// <summary>User-defined types, by name.</summary>
    public IReadOnlyDictionary<string, SqlType> Types { get; init; } = new Dictionary<string, SqlType>();

    /// <summary>The persistent queries, in the order of their statements.</summary>
    public IReadOnlyList<Plan> Queries { get; init; } = [];

    /// <summary>Support for queries in PostgreSQL's dialect. Null if only ksqlDB's dialect is available.</summary>
    public IPostgresViews? Postgres { get; init; }

    /// <summary>Decides whether a source may be suggested ("Did you mean…") in the error for an unknown name.</summary>
    public Func<Source, bool> MaySuggest { get; init; } = _ => true;

    /// <summary>
    /// Finds a path by which records flow from an INSERT INTO's sink back to one of its sources, as a list of stream
    /// and table names.
    /// </summary>
    /// <param name="sink">The stream that the query writes to.</param>
    /// <returns>Null if there is no loop.</returns>
    public IReadOnlyList<string>? FindLoop(string sink, IReadOnlyCollection<string> sources)
    {
        // Breadth-first search, downstream from the sink.
        var predecessors = new Dictionary<string, string?> { [sink] = null };
        var queue = new Queue<string>([sink]);
        while (queue.TryDequeue(out var name))
        {
            if (sources.Contains(name))
            {
                var path = new List<string>();
                for (var at = name; at is not null; at = predecessors[at])
                {
                    path.Insert(0, at);
                }

                return [.. path, sink];
            }

            foreach (var reader in Queries.Where(query => query.Sources.Any(source => source.Name == name)))
            {
                if (predecessors.TryAdd(reader.Sink.Name, name))
                {
                    queue.Enqueue(reader.Sink.Name);
                }
            }
        }

        return null;
    }

    /// <exception cref="SqlException">There is no such stream or table.</exception>
    public Source Find(string name)
    {
        if (Sources.TryGetValue(name, out var source))
        {
            return source;
        }

        if (PlainViews.ContainsKey(name))
        {
            throw SqlError.Of(SqlError.WrongObjectType, $"{name} is a plain view, which needs PostgreSQL's dialect.");
        }

        var similar = Sources.Keys.FirstOrDefault(key => key.Equals(name, StringComparison.OrdinalIgnoreCase));
        if (similar is not null && MaySuggest(Sources[similar]))
        {
            throw new SqlException(
                $"{name} does not exist. Did you mean `{similar}`? A name keeps its case only in back-ticks.");
        }

        throw new SqlException($"{name} does not exist. SHOW STREAMS and SHOW TABLES list the names.");
    }

    /// <summary>Whether a stream or table may be created.</summary>
    /// <param name="isReadOnly">Whether the statement is <c>CREATE SOURCE</c>.</param>
    /// <returns>False if the source already exists and the statement has IF NOT EXISTS.</returns>
    /// <exception cref="SqlException">The source already exists, or cannot be replaced.</exception>
    public bool MayCreate(string name, bool isTable, bool orReplace, bool ifNotExists, bool isReadOnly = false)
    {
        if (PlainViews.ContainsKey(name))
        {
            CheckNameIsFree(name);
        }

        var kind = isTable ? "table" : "stream";
        var involvesReadOnlySource = isReadOnly
            || Sources.GetValueOrDefault(name) is { IsReadOnly: true, IsCaptured: false };
        if (orReplace && involvesReadOnlySource)
        {
            throw new SqlException(
                $"CREATE OR REPLACE cannot be used for the SOURCE {kind} '{name}'. Drop it and create it again.");
        }

        if (!Sources.TryGetValue(name, out var existing) || orReplace)
        {
            return true;
        }

        if (!ifNotExists)
        {
            throw new SqlException(
                $"The name '{name}' is taken: a {existing.Kind} already exists under it. Drop that, or choose another name.");
        }

        return false;
    }

    public Catalog With(Source source) =>
        this with { Sources = new Dictionary<string, Source>(Sources) { [source.Name] = source } };

    /// <summary>Returns a catalog that also contains a derived source and its dependencies.</summary>
    /// <param name="inputs">The relations from which <paramref name="source"/> is derived.</param>
    public Catalog With(Source source, IEnumerable<string> inputs) => With(source).WithInputs(source.Name, inputs);

    public Catalog Without(Source source) =>
        this with
        {
            Sources = Sources.Where(pair => pair.Key != source.Name).ToDictionary(),
            MadeOf = MadeOf.Where(pair => pair.Key != source.Name).ToDictionary()
        };

    /// <summary>The names of the sources that are derived from this one.</summary>
    public IReadOnlyList<string> DerivedFrom(string name) =>
        [.. MadeOf.Where(pair => pair.Value.Contains(name)).Select(pair => pair.Key).Order(StringComparer.Ordinal)];
}
