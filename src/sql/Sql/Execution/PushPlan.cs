using Milena.Sql.Formats;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.Views;
using Milena.Streams;

namespace Milena.Sql.Execution;

/// <summary>A push query as one of the two planners has planned it.</summary>
internal sealed class PushPlan
{
    /// <summary>The last column of a table without key columns: how many copies of the row are added, or removed if it is negative.</summary>
    public const string RowDiff = "ROWDIFF";

    private readonly PlannedQuery? _query;
    private readonly PlannedView? _view;
    private readonly SavedView? _saved;

    /// <summary>The columns of a view's rows, with the types of its dialect.</summary>
    private readonly IReadOnlyList<Column> _exact = [];

    private PushPlan(PlannedQuery query)
    {
        (_query, Sources) = (query, query.From.Sources);
        Columns = [.. query.Values.Select((column, index) => column with { Name = query.Names[index] })];
    }

    private PushPlan(PlannedView view, SavedView saved, bool hasExactTypes)
    {
        (_view, _saved, Sources) = (view, saved, view.Sources);
        _exact = [.. view.Plan.Keys, .. view.Plan.Values, .. HasRowDiff ? [new Column(RowDiff, SqlType.Bigint)] : Array.Empty<Column>()];
        Columns = hasExactTypes || view.Dialect is null ? _exact : [.. _exact.Select(view.Dialect.RecordColumnOf)];
    }

    /// <summary>The columns that the client gets.</summary>
    public IReadOnlyList<Column> Columns { get; }

    public IReadOnlyList<Source> Sources { get; }

    /// <summary>That of its first source.</summary>
    public string Name => Sources is [var first, ..] ? first.Name : "VALUES";

    private bool HasRowDiff => _view?.Plan is { IsTable: true, Keys.Count: 0 };

    /// <param name="check">Called for each source of a query for the view planner, and throws to deny access.</param>
    /// <exception cref="SqlException">The query is invalid.</exception>
    public static PushPlan Of(Select select, Catalog catalog, FunctionCatalog functions, Action<Source>? check = null)
    {
        if (select.View is null && ViewRouting.FindLimit(select.Query, catalog, functions, isPush: true) is null)
        {
            return new PushPlan(new Planner(catalog.Find, functions).Plan(select.Query, isForReader: true));
        }

        // One task reads all partitions.
        var saved = new SavedView(ViewRouter.Convert(select).View!, Grace: null, MovesKeys: false, new Dictionary<string, int>(), []);
        return new PushPlan(PlannedView.Of(saved.Query, catalog, functions, saved.ToOptions(), check), saved, select.HasExactTypes);
    }

    /// <summary>The view that the query selects whole and unchanged; null for any other query, and for a view that is a stream.</summary>
    public Source? FindWholeView(Select select)
    {
        var only = _view is null ? select.Query : _view.Query is { With: [], OrderBy: [], Branches: [var branch] } ? branch.Select : null;
        var isWhole = only is
        {
            Items: [{ IsAll: true, Value: null }], From: { Query: null, Joined: null }, Joins: [], Where: null, GroupBy: [], Having: null,
            IsDistinct: false, DistinctOn: [],
        };
        return isWhole && Sources is [{ IsMaintained: true, IsTable: true } view] && HasRowDiff == (view.Keys.Count == 0)
            && view.Keys.Concat(view.Values).Zip(Columns).All(pair => pair.First.Type == pair.Second.Type)
            ? view
            : null;
    }

    /// <summary>Builds the topology. Call it once.</summary>
    /// <param name="emit">Gets each row, and whether it is deleted. Only the key columns of a deleted row have values.</param>
    public Plan Build(string id, Select select, SqlSettings settings, Action<object?[], bool> emit)
    {
        var sink = _query is null
            ? new Source(id, _view!.Plan.IsTable, "", [], Columns)
            : new Source(id, _query.IsTable, "", _query.Keys, _query.Values) { Window = _query.Window };
        return new Plan(id, _query is null ? Build(_view!, emit) : Build(_query, emit), sink, Sources)
        {
            Query = select.Query,
            View = _saved,
            Steps = _view?.Steps ?? [],
            Text = select.Text,
            Settings = settings,
        };
    }

    private static Topology Build(PlannedQuery query, Action<object?[], bool> emit)
    {
        query.Results.ForEach((key, row) =>
        {
            if (row is not null)
            {
                emit(row, false);
            }
            else if (query is { IsTable: true, Window: null } && key is not null)
            {
                emit([.. query.KeyOfValue.Select(index => index is { } found ? key.Values[found] : null)], true);
            }
        });
        return query.Builder.Build();
    }

    private Topology Build(PlannedView view, Action<object?[], bool> emit)
    {
        var builder = new StreamsBuilder();
        var hasKeys = view.Plan.Keys.Count > 0;
        var converter = ReferenceEquals(Columns, _exact) ? null : view.Dialect;
        (HasRowDiff ? view.Plan.BuildChanges(builder) : view.Plan.Build(builder)).ForEach((key, values) =>
        {
            var row = new object?[_exact.Count];
            (hasKeys ? key!.Values : []).AsSpan().CopyTo(row);
            values.AsSpan().CopyTo(row.AsSpan(view.Plan.Keys.Count));
            for (var i = 0; converter is not null && i < row.Length; i++)
            {
                row[i] = converter.RecordValueOf(row[i], _exact[i].Type);
            }

            emit(row, values is null);
        });
        return builder.Build();
    }
}
