using Milena.Sql.Types;

namespace Milena.Sql.Execution;

/// <summary>The streams, tables, types and queries that there are. It never changes: each statement makes the next one.</summary>
internal sealed record Catalog
{
    /// <summary>By name.</summary>
    public IReadOnlyDictionary<string, Source> Sources { get; init; } = new Dictionary<string, Source>();

    /// <summary>For each source that a query has made, the names of those that it was made of. It needs them also when the query has ended.</summary>
    public IReadOnlyDictionary<string, IReadOnlyCollection<string>> MadeOf { get; init; } = new Dictionary<string, IReadOnlyCollection<string>>();

    /// <summary>Types that users have named.</summary>
    public IReadOnlyDictionary<string, SqlType> Types { get; init; } = new Dictionary<string, SqlType>();

    /// <summary>Those that go on and write into topics, in the order of their statements.</summary>
    public IReadOnlyList<Plan> Queries { get; init; } = [];

    /// <summary>The way that records take from a stream back to one of the sources of a query that inserts into it, by the names of what queries fill.</summary>
    /// <param name="sink">The stream that the query fills.</param>
    /// <returns>Null where there is none: then no record comes round again.</returns>
    public IReadOnlyList<string>? FindLoop(string sink, IReadOnlyCollection<string> sources)
    {
        var (cameFrom, left) = (new Dictionary<string, string?> { [sink] = null }, new Queue<string>([sink]));
        while (left.TryDequeue(out var name))
        {
            if (sources.Contains(name))
            {
                var way = new List<string>();
                for (var at = name; at is not null; at = cameFrom[at])
                {
                    way.Insert(0, at);
                }

                return [.. way, sink];
            }

            foreach (var next in Queries.Where(query => query.Sources.Any(source => source.Name == name)).Select(query => query.Sink.Name).Where(next => cameFrom.TryAdd(next, name)))
            {
                left.Enqueue(next);
            }
        }

        return null;
    }

    /// <exception cref="SqlException">There is none.</exception>
    public Source Find(string name) =>
        Sources.GetValueOrDefault(name) ?? throw new SqlException($"{name} does not exist.{(Sources.Keys.FirstOrDefault(one => one.Equals(name, StringComparison.OrdinalIgnoreCase)) is { } similar ? $" Did you mean `{similar}`? Hint: wrap the source name in back-ticks to make it case-sensitive." : "")}");

    /// <summary>Whether a stream or table may be made.</summary>
    /// <param name="isReadOnly">Whether it is made by <c>CREATE SOURCE</c>.</param>
    /// <returns>False where the source is there already, and that is right.</returns>
    /// <exception cref="SqlException">It is there already.</exception>
    public bool MayCreate(string name, bool isTable, bool orReplace, bool ifNotExists, bool isReadOnly = false)
    {
        var kind = isTable ? "table" : "stream";
        if (orReplace && (isReadOnly || Sources.GetValueOrDefault(name) is { IsReadOnly: true }))
        {
            throw new SqlException($"Cannot add {kind} '{name}': CREATE OR REPLACE is not supported on source {kind}s.");
        }

        if (!Sources.TryGetValue(name, out var there) || orReplace)
        {
            return true;
        }

        return ifNotExists ? false : throw new SqlException($"Cannot add {kind} '{name}': A {(there.IsTable ? "table" : "stream")} with the same name already exists");
    }

    public Catalog With(Source source) => this with { Sources = new Dictionary<string, Source>(Sources) { [source.Name] = source } };

    /// <param name="of">What the source is made of.</param>
    public Catalog With(Source source, IEnumerable<Source> of) =>
        With(source) with { MadeOf = new Dictionary<string, IReadOnlyCollection<string>>(MadeOf) { [source.Name] = [.. MadeOf.GetValueOrDefault(source.Name, []).Union(of.Select(one => one.Name))] } };

    public Catalog Without(Source source) =>
        this with { Sources = Sources.Where(one => one.Key != source.Name).ToDictionary(), MadeOf = MadeOf.Where(one => one.Key != source.Name).ToDictionary() };

    /// <summary>The sources that were made of another one.</summary>
    public IReadOnlyList<string> MadeFrom(string name) => [.. MadeOf.Where(one => one.Value.Contains(name)).Select(one => one.Key).Order(StringComparer.Ordinal)];
}
