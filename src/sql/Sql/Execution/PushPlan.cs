using Milena.Sql.Formats;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.Views;
using Milena.Streams;

namespace Milena.Sql.Execution;

/// <summary>The plan of a push query, built either by <see cref="Planner"/> or by the view planner.</summary>
internal sealed class PushPlan
{
    /// <summary>
    /// The last column of a table without key columns: how many copies of the row are added, or removed if it is
    /// negative.
    /// </summary>
    public const string RowDiff = "ROWDIFF";

    private readonly PlannedQuery? _query;
    private readonly PlannedView? _view;
    private readonly SavedView? _savedView;

    /// <summary>The columns of a view's rows, with the types of its dialect.</summary>
    private readonly IReadOnlyList<Column> _exactColumns = [];

    private PushPlan(PlannedQuery query)
    {
        _query = query;
        Sources = query.From.Sources;
        Columns = [.. query.Values.Select((column, index) => column with { Name = query.Names[index] })];
    }

    private PushPlan(PlannedView view, SavedView saved, bool hasExactTypes)
    {
        _view = view;
        _savedView = saved;
        Sources = view.Sources;
        Column[] diffColumns = HasRowDiff ? [new Column(RowDiff, SqlType.Bigint)] : [];
        _exactColumns = [.. view.Plan.Keys, .. view.Plan.Values, .. diffColumns];
        if (hasExactTypes || view.Dialect is null)
        {
            Columns = _exactColumns;
        }
        else
        {
            Columns = [.. _exactColumns.Select(view.Dialect.RecordColumnOf)];
        }
    }

    /// <summary>The columns that the client gets.</summary>
    public IReadOnlyList<Column> Columns { get; }

    public IReadOnlyList<Source> Sources { get; }

    /// <summary>The name of the query's first source.</summary>
    public string Name => Sources is [var first, ..] ? first.Name : "VALUES";

    /// <summary>Whether the view planner runs the query.</summary>
    public bool IsView => _view is not null;

    /// <summary>Whether the last column is <see cref="RowDiff"/>.</summary>
    public bool HasRowDiff => _view?.Plan is { IsTable: true, Keys.Count: 0 };

    /// <param name="check">Called for each source of a query for the view planner, and throws to deny access.</param>
    /// <exception cref="SqlException">The query is invalid.</exception>
    public static PushPlan Of(Select select, Catalog catalog, FunctionCatalog functions, Action<Source>? check = null)
    {
        if (select.View is null
            && ViewRouting.FindPlannerLimitation(select.Query, catalog, functions, isPush: true) is null)
        {
            return new PushPlan(new Planner(catalog.Find, functions).Plan(select.Query, isForReader: true));
        }

        // One task reads all partitions of a push query, so it needs neither repartitioning nor partition counts.
        var saved = new SavedView(
            ViewRouter.Convert(select).View!, Grace: null, MovesKeys: false, new Dictionary<string, int>(), []);
        return new PushPlan(
            PlannedView.Of(saved.Query, catalog, functions, saved.ToOptions(), check), saved, select.HasExactTypes);
    }

    /// <summary>
    /// Returns the view if the query is a plain <c>SELECT * FROM view</c> and the view is a table; otherwise null.
    /// </summary>
    public Source? FindWholeView(Select select)
    {
        var selectsEverything = FindSingleSelect(select) is
        {
            Items: [{ IsAll: true, Value: null }],
            From: { Query: null, Joined: null },
            Joins: [],
            Where: null,
            GroupBy: [],
            Having: null,
            IsDistinct: false,
            DistinctOn: [],
        };
        if (!selectsEverything || Sources is not [{ IsMaintained: true, IsTable: true } view])
        {
            return null;
        }

        var isKeyless = view.Keys.Count == 0;
        if (HasRowDiff != isKeyless)
        {
            return null;
        }

        var hasSameTypes = view.Keys.Concat(view.Values).Zip(Columns).All(pair => pair.First.Type == pair.Second.Type);
        return hasSameTypes ? view : null;
    }

    /// <summary>Builds the topology. Call it once.</summary>
    /// <param name="emit">
    /// Gets each row, and whether it is deleted. Only the key columns of a deleted row have values.
    /// </param>
    public Plan Build(string id, Select select, SqlSettings settings, Action<object?[], bool> emit)
    {
        Source sink;
        Topology topology;
        if (_query is null)
        {
            sink = new Source(id, _view!.Plan.IsTable, "", [], Columns);
            topology = BuildViewTopology(_view, emit);
        }
        else
        {
            sink = new Source(id, _query.IsTable, "", _query.Keys, _query.Values) { Window = _query.Window };
            topology = BuildQueryTopology(_query, emit);
        }

        return new Plan(id, topology, sink, Sources)
        {
            Query = select.Query,
            View = _savedView,
            Steps = _view?.Steps ?? [],
            Text = select.Text,
            Settings = settings,
        };
    }

    /// <returns>Null if the query has WITH, ORDER BY or several branches.</returns>
    private Query? FindSingleSelect(Select select)
    {
        if (_view is null)
        {
            return select.Query;
        }

        return _view.Query is { With: [], OrderBy: [], Branches: [var branch] } ? branch.Select : null;
    }

    private static Topology BuildQueryTopology(PlannedQuery query, Action<object?[], bool> emit)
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

    private Topology BuildViewTopology(PlannedView view, Action<object?[], bool> emit)
    {
        var builder = new StreamsBuilder();
        var hasKeys = view.Plan.Keys.Count > 0;
        var converter = ReferenceEquals(Columns, _exactColumns) ? null : view.Dialect;
        var results = HasRowDiff ? view.Plan.BuildChanges(builder) : view.Plan.Build(builder);
        results.ForEach((key, values) =>
        {
            var row = new object?[_exactColumns.Count];
            if (hasKeys)
            {
                key!.Values.AsSpan().CopyTo(row);
            }

            values.AsSpan().CopyTo(row.AsSpan(view.Plan.Keys.Count));
            if (converter is not null)
            {
                for (var i = 0; i < row.Length; i++)
                {
                    row[i] = converter.RecordValueOf(row[i], _exactColumns[i].Type);
                }
            }

            emit(row, values is null);
        });
        return builder.Build();
    }
}
