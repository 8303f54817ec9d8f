using Milena.Sql.Parsing;

namespace Milena.Sql.Execution;

/// <summary>The relations that a persistent query was planned for, under the names that they had then.</summary>
/// <param name="CurrentNames">Maps each of those names to the relation's present name.</param>
internal sealed record QueryInputs(
    IReadOnlyList<Source> Sources, IReadOnlyList<PlainView> Views, IReadOnlyDictionary<string, string> CurrentNames)
{
    public static QueryInputs Of(IReadOnlyList<Source> sources, ViewQuery? query, Catalog catalog)
    {
        var views = new Dictionary<string, PlainView>();
        var names = sources.Select(source => source.Name).ToHashSet();
        var pending = new Queue<string>(query?.Bindings?.Select(binding => binding.Target) ?? []);
        while (pending.TryDequeue(out var name))
        {
            names.Add(name);
            if (catalog.PlainViews.TryGetValue(name, out var view) && views.TryAdd(name, view))
            {
                foreach (var input in view.InputNames)
                {
                    pending.Enqueue(input);
                }
            }
        }

        // A query may name a source that it never reads, as in an unused WITH clause.
        var namedSources = names.Select(catalog.Sources.GetValueOrDefault).OfType<Source>();
        return new QueryInputs([.. namedSources], [.. views.Values], names.ToDictionary(name => name));
    }

    /// <summary>Returns a catalog in which the query's names mean what they meant when it was created.</summary>
    /// <remarks>It has no schemas, because a query without bindings reads only the schema public.</remarks>
    public Catalog Restore(Catalog catalog) => catalog with
    {
        Sources = Sources.UnionBy(catalog.Sources.Values, source => source.Name).ToDictionary(source => source.Name),
        PlainViews = Views.ToDictionary(view => view.Name),
        Schemas = [],
    };
}
