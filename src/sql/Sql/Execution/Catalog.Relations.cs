using System.Collections.Immutable;
using Milena.Sql.Parsing;

namespace Milena.Sql.Execution;

/// <summary>Schemas and plain views. A relation is a stream, a table or a view of either kind.</summary>
internal sealed partial record Catalog
{
    /// <summary>The plain views by name. They share their names with <see cref="Sources"/>.</summary>
    public IReadOnlyDictionary<string, PlainView> PlainViews { get; init; } = new Dictionary<string, PlainView>();

    /// <summary>
    /// The schemas that users have created. The name of a relation in one of them is <c>SCHEMA.NAME</c>.
    /// </summary>
    public ImmutableHashSet<string> Schemas { get; init; } = [];

    /// <summary>
    /// The topics whose relation has been renamed or replaced. A new relation with the old name must not adopt them.
    /// </summary>
    public ImmutableHashSet<string> MovedTopics { get; init; } = [];

    public IEnumerable<string> RelationNames => Sources.Keys.Concat(PlainViews.Keys);

    public static SqlException CreateConflictError(string name) => SqlError.Of(
        SqlError.SerializationFailure, $"{name} was changed by another statement at the same time. Try again.");

    public bool HasRelation(string name) => Sources.ContainsKey(name) || PlainViews.ContainsKey(name);

    /// <summary>Finds what tells a relation from a later one with its name: its topic, or a plain view's id.</summary>
    public string? FindIdentity(string name) =>
        PlainViews.GetValueOrDefault(name)?.Id ?? Sources.GetValueOrDefault(name)?.Topic;

    /// <summary>Lists the topics that a query of the relation reads.</summary>
    public IReadOnlyList<string> ListTopicsOf(string name) =>
        PlainViews.TryGetValue(name, out var view) ? view.Topics : [Find(name).Topic];

    /// <returns>Null for a relation in the schema public.</returns>
    public string? FindSchemaOf(string name)
    {
        var dot = name.IndexOf('.', StringComparison.Ordinal);
        return dot > 0 && Schemas.Contains(name[..dot]) ? name[..dot] : null;
    }

    public IReadOnlyList<string> ListRelationsIn(string schema) =>
        [.. RelationNames.Where(name => FindSchemaOf(name) == schema).Order(StringComparer.Ordinal)];

    /// <summary>Lists these relations and all that depend on them, each before its inputs.</summary>
    public List<string> ListWithDependents(IEnumerable<string> names)
    {
        var ordered = new List<string>();
        var visited = new HashSet<string>();
        AddAll(names);
        return ordered;

        void AddAll(IEnumerable<string> relations)
        {
            foreach (var name in relations.Where(visited.Add))
            {
                AddAll(DerivedFrom(name));
                ordered.Add(name);
            }
        }
    }

    /// <summary>Returns a catalog in which a relation also depends on these.</summary>
    public Catalog WithInputs(string name, IEnumerable<string> inputNames) => this with
    {
        MadeOf = new Dictionary<string, IReadOnlyCollection<string>>(MadeOf)
        {
            [name] = [.. MadeOf.GetValueOrDefault(name, []).Union(inputNames)],
        },
    };

    /// <exception cref="SqlException">A relation has the name.</exception>
    public void CheckNameIsFree(string name)
    {
        if (HasRelation(name))
        {
            throw SqlError.Of(SqlError.DuplicateTable, $"The name {name} is taken. Drop that, or choose another name.");
        }
    }

    /// <exception cref="SqlException">The name no longer means the relation that a statement has found.</exception>
    public void CheckIdentity(string name, string identity)
    {
        if (FindIdentity(name) != identity)
        {
            throw CreateConflictError(name);
        }
    }

    /// <inheritdoc cref="CheckIdentity" path="/exception"/>
    public void CheckBindings(ViewQuery? query)
    {
        foreach (var binding in query?.Bindings ?? [])
        {
            CheckIdentity(binding.Target, binding.Identity);
        }
    }
}
