using System.Collections.Immutable;
using Milena.Sql.Binding;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Catalogs;
using Milena.Sql.Postgres.Parsing;
using Milena.Sql.PullQueries;
using Milena.Sql.Views;

namespace Milena.Sql.Postgres.Definitions;

/// <summary>
/// Rewrites a query so that the planners see only streams and tables, by their names in the catalog. A plain view
/// becomes a subquery, and <c>*</c> gets the columns of its binding, in their declared order.
/// </summary>
internal sealed class QueryExpansion
{
    // The parser limits one statement. These limits keep a stack of views from multiplying that.
    private const int MaxSourcesInViews = 1000;
    private const int MaxDepth = 1000;
    private const int DepthOfQuery = 8;

    private readonly Catalog _catalog;
    private readonly PgRelationNames _names;
    private int _sourcesInViews;

    private QueryExpansion(Catalog catalog, string searchPath)
    {
        _catalog = catalog;
        _names = new PgRelationNames(catalog, searchPath);
    }

    /// <summary>Expands a query whose names mean what they mean now.</summary>
    /// <exception cref="SqlException">The views are too large.</exception>
    public static QueryExpression Expand(QueryExpression query, Catalog catalog, string searchPath)
    {
        var hasOnlyPlainNames = catalog is { PlainViews.Count: 0, Schemas.IsEmpty: true }
            && !catalog.Sources.Values.Any(source => source.HasOwnColumnOrder);
        if (hasOnlyPlainNames)
        {
            return query;
        }

        var expansion = new QueryExpansion(catalog, searchPath);
        return expansion.ExpandQuery(query, new Place(expansion.BindIfNeeded));
    }

    /// <summary>Expands the query of a view.</summary>
    /// <inheritdoc cref="Expand(QueryExpression, Catalog, string)" path="/exception"/>
    public static QueryExpression Expand(ViewQuery query, Catalog catalog)
    {
        var parsed = PostgresViews.Instance.Parse(query.Text);
        if (query.Bindings is null)
        {
            return Expand(parsed, catalog, query.SearchPath);
        }

        // Starting inside a view applies the limits when the view is created, and not only when it is read.
        var place = new Place(reference => FindBinding(query, reference)) { IsInView = true };
        return new QueryExpansion(catalog, query.SearchPath).ExpandQuery(parsed, place);
    }

    /// <summary>Finds what each name in a query means now.</summary>
    /// <exception cref="SqlException">A name is unknown.</exception>
    public static IReadOnlyList<NameBinding> Bind(ViewQuery query, Catalog catalog)
    {
        var expansion = new QueryExpansion(catalog, query.SearchPath);
        var bindings = new List<NameBinding>();
        expansion.ExpandQuery(PostgresViews.Instance.Parse(query.Text), new Place(CollectBinding));
        return [.. bindings.DistinctBy(binding => (binding.Schema, binding.Name))];

        NameBinding? CollectBinding(SourceReference reference)
        {
            if (!PgRelationNames.IsSystemTable(reference))
            {
                var name = new QualifiedName(reference.Schema, reference.Name);
                bindings.Add(
                    expansion._names.Bind(reference) ?? throw PgRelationNames.CreateUnknownRelationError(name));
            }

            return null;
        }
    }

    private static NameBinding? FindBinding(ViewQuery query, SourceReference reference) =>
        query.Bindings!.FirstOrDefault(binding => binding.Schema == reference.Schema && binding.Name == reference.Name);

    /// <returns>Null also if the planners find the source and its columns by themselves.</returns>
    private NameBinding? BindIfNeeded(SourceReference reference)
    {
        if (_names.Bind(reference) is not { } binding)
        {
            return null;
        }

        var isPlain = _catalog.FindSchemaOf(binding.Target) is null
            && !_catalog.PlainViews.ContainsKey(binding.Target)
            && !_catalog.Find(binding.Target).HasOwnColumnOrder;
        return isPlain ? null : binding;
    }

    private QueryExpression ExpandQuery(QueryExpression query, Place place)
    {
        place = place.Descend(DepthOfQuery);
        if (query.IsRecursive)
        {
            place = place with { NamedQueries = place.NamedQueries.Union(query.With.Select(named => named.Name)) };
        }

        var with = new List<(string, QueryExpression)>();
        foreach (var (name, named) in query.With)
        {
            with.Add((name, ExpandQuery(named, place)));
            place = place with { NamedQueries = place.NamedQueries.Add(name) };
        }

        return query with
        {
            With = with,
            Branches = [.. query.Branches.Select(branch => ExpandBranch(branch, query, place))],
            OrderBy = [.. query.OrderBy.Select(order => order with { Value = ExpandValue(order.Value, place)! })],
        };
    }

    private QueryBranch ExpandBranch(QueryBranch branch, QueryExpression query, Place place)
    {
        if (branch.Select is not { } select)
        {
            return branch with { Nested = ExpandQuery(branch.Nested!, place) };
        }

        select = ReplaceStars(select, place);
        var user = query with { With = [], Branches = [branch with { Select = select }] };
        var from = ExpandJoins(new JoinedSources(select.From, select.Joins), user, place);
        return branch with
        {
            Select = select with
            {
                Items = [.. select.Items.Select(item => item with { Value = ExpandValue(item.Value, place) })],
                From = from.From,
                Joins = from.Joins,
                Where = ExpandValue(select.Where, place),
                GroupBy = [.. select.GroupBy.Select(group => ExpandValue(group, place)!)],
                Having = ExpandValue(select.Having, place),
                DistinctOn = [.. select.DistinctOn.Select(value => ExpandValue(value, place)!)],
            },
        };
    }

    /// <summary>Lists the columns of a single source. Unlike a subquery, that keeps key lookups possible.</summary>
    private Query ReplaceStars(Query select, Place place)
    {
        if (select is not { Joins: [], From.ColumnAliases: [] }
            || place.Bind(select.From) is not { } binding
            || binding.Columns.SequenceEqual(ListPlannedColumns(binding.Target)))
        {
            return select;
        }

        var known = select.From.Known;
        var columns = SelectColumns(known, binding);
        return select with { Items = [.. select.Items.SelectMany(item => IsStarOf(item, known) ? columns : [item])] };
    }

    private static bool IsStarOf(SelectItem item, string source) =>
        item is { IsAll: true, Value: null } && (item.Of ?? source) == source;

    private static List<SelectItem> SelectColumns(string source, NameBinding binding) =>
    [
        .. binding.Columns.Select(name => new SelectItem(new ColumnReference(source, name), null, IsAll: false, null)),
    ];

    /// <param name="user">The SELECT that has these sources, with its ORDER BY.</param>
    private JoinedSources ExpandJoins(JoinedSources joined, QueryExpression user, Place place) => new(
        ExpandSource(joined.From, user, place),
        [
            .. joined.Joins.Select(join => join with
            {
                Source = ExpandSource(join.Source, user, place),
                On = ExpandValue(join.On, place)!,
            }),
        ]);

    private SourceReference ExpandSource(SourceReference reference, QueryExpression user, Place place)
    {
        CountSource(place);
        if (place.Bind(reference) is { } binding)
        {
            return ExpandRelation(reference, binding, user, place);
        }

        return reference with
        {
            // The search path of the reader must not change what a view means.
            Schema = place.IsInView && place.IsRelation(reference)
                ? reference.Schema ?? PgSchemas.Catalog
                : reference.Schema,
            Query = reference.Query is null ? null : ExpandQuery(reference.Query, place),
            Joined = reference.Joined is null ? null : ExpandJoins(reference.Joined, user, place.Descend(DepthOfQuery)),
            Function = (Call?)ExpandValue(reference.Function, place),
            Values = reference.Values?.Select(row => row.Select(value => ExpandValue(value, place)!).ToList()).ToList(),
        };
    }

    private SourceReference ExpandRelation(
        SourceReference reference, NameBinding binding, QueryExpression user, Place place)
    {
        var known = reference.Known;
        var source = new SourceReference(binding.Target, known) { Schema = PgSchemas.Stored };
        if (_catalog.PlainViews.TryGetValue(binding.Target, out var view))
        {
            var inside = new Place(inner => FindBinding(view.Query, inner)) { IsInView = true, Depth = place.Depth };
            source = new SourceReference("", known)
            {
                Query = ExpandQuery(PostgresViews.Instance.Parse(view.Query.Text), inside),
                ColumnAliases = _names.ListColumns(view.Name),
            };
        }

        if (NeedsProjection(reference, binding, user))
        {
            var select = QueryPlanner.SelectStar with { Items = SelectColumns(known, binding), From = source };
            var branch = new QueryBranch(SetOperator.UnionAll, select, Nested: null);
            source = new SourceReference("", known) { Query = new QueryExpression([], [branch], [], null, null) };
        }

        var aliases = reference.ColumnAliases;
        return source with { ColumnAliases = [.. aliases, .. source.ColumnAliases.Skip(aliases.Count)] };
    }

    /// <summary>Whether the query could notice that the source has other columns than its binding.</summary>
    private bool NeedsProjection(SourceReference reference, NameBinding binding, QueryExpression user)
    {
        if (binding.Columns.SequenceEqual(ListPlannedColumns(binding.Target)))
        {
            return false;
        }

        var select = user.Branches[0].Select!;
        var addedColumns = _names.ListColumns(binding.Target).Except(binding.Columns).ToHashSet();
        return reference.ColumnAliases.Count > 0
            || select.Items.Any(item => IsStarOf(item, reference.Known))
            || select.Joins.Any(join => join.IsNatural)
            || QueryParts.Of(user).Any(DependsOnColumns);

        bool DependsOnColumns(object part) => part switch
        {
            SourceReference { Joined: not null } => true,
            ColumnReference { Source: null } column =>
                column.Name == reference.Known || addedColumns.Contains(column.Name),
            _ => false,
        };
    }

    /// <summary>The columns that the planners select for <c>*</c>. They put the key first.</summary>
    private IEnumerable<string> ListPlannedColumns(string relation)
    {
        if (_catalog.PlainViews.ContainsKey(relation) || _catalog.Find(relation) is not { Definition: not null } table)
        {
            return _names.ListColumns(relation);
        }

        return table.Keys.Concat(table.Values).Select(column => PgNames.ToDisplayName(column.Name));
    }

    private Expression? ExpandValue(Expression? value, Place place)
    {
        if (value is null || FindDepthOfSubqueries(value) is not { } depth)
        {
            return value;
        }

        var inside = place.Descend(depth);
        return value.Replace(ExpandSubquery);

        Expression? ExpandSubquery(Expression part)
        {
            if (part is not SubQuery query)
            {
                return null;
            }

            var operand = query.Value?.Replace(ExpandSubquery);
            return query with { Value = operand, Query = ExpandQuery(query.Query, inside) };
        }
    }

    /// <returns>Null if the expression has no subquery.</returns>
    private static int? FindDepthOfSubqueries(Expression value)
    {
        int? deepest = null;
        List<Expression> level = [value];
        for (var depth = 0; level.Count > 0; depth++)
        {
            if (level.Exists(part => part is SubQuery))
            {
                deepest = depth;
            }

            level = [.. level.SelectMany(part => part.Parts)];
        }

        return deepest;
    }

    private void CountSource(Place place)
    {
        StatementBudget.Step(Sizes.PlanNode);
        if (!place.IsInView)
        {
            return;
        }

        _sourcesInViews++;
        if (_sourcesInViews > MaxSourcesInViews || place.Depth > MaxDepth)
        {
            throw SqlError.Of(
                SqlError.StatementTooComplex,
                "the views of this query are too large or nested too deeply; materialize one of them");
        }
    }

    /// <summary>Where in the statement a part is, which decides what its names mean.</summary>
    /// <param name="Resolve">Returns null for a name that stays as it is.</param>
    private sealed record Place(Func<SourceReference, NameBinding?> Resolve)
    {
        public ImmutableHashSet<string> NamedQueries { get; init; } = [];

        public bool IsInView { get; init; }

        public int Depth { get; init; }

        public Place Descend(int levels) => this with { Depth = Depth + levels };

        public bool IsRelation(SourceReference reference)
        {
            var isNamed = reference is { Query: null, Function: null, Values: null, Joined: null, IsNone: false };
            return isNamed && (reference.Schema is not null || !NamedQueries.Contains(reference.Name));
        }

        public NameBinding? Bind(SourceReference reference) => IsRelation(reference) ? Resolve(reference) : null;
    }
}
