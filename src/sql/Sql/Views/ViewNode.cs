using Milena.Sql.Analysis;
using Milena.Streams;

namespace Milena.Sql.Views;

/// <summary>What is known about a column at planning time.</summary>
/// <param name="SlackMs">
/// For a column derived from event time: the most by which its value can precede the timestamp of a record that changes
/// its row. For example, ROWTIME has a slack of 0, and the start of an hourly window a slack of one hour. Null for
/// other columns.
/// </param>
/// <param name="Rank">Set if the column is a ranking that a condition on it could turn into a top-N.</param>
/// <param name="Group">Set if the column is a key of an aggregation, or an extreme that never recedes.</param>
internal readonly record struct ColumnFact(long? SlackMs = null, RankColumn? Rank = null, GroupColumn? Group = null);

/// <summary>A set of columns whose combined values are unique among the rows.</summary>
/// <param name="IsEnforced">
/// Whether the key is also unique while changes are in flight: a single task emits all changes of a key, and emits the
/// removal of the old row before the addition of the new one.
/// </param>
internal sealed record UniqueKey(int[] Columns, bool IsEnforced);

/// <summary>A step of a view's plan.</summary>
/// <remarks>
/// Rows have the columns of <see cref="Scope"/>. A column that no later step needs may be null, so it is neither
/// computed nor stored.
/// </remarks>
internal sealed class ViewNode
{
    private readonly bool[] _needed;
    private readonly List<ViewNode> _readers = [];
    private bool? _mayReorderRows;

    public ViewNode(string? title, IReadOnlyList<ScopeColumn> columns, params ViewNode[] inputs)
    {
        StatementBudget.Step(Sizes.PlanStep + ((long)Sizes.Entry * columns.Count));
        Title = title;
        Scope = new Scope(columns);
        Selectable = columns;
        Inputs = inputs;
        _needed = new bool[columns.Count];
        Facts = new ColumnFact[columns.Count];
        IsAppendOnly = Array.TrueForAll(inputs, input => input.IsAppendOnly);
        GrowsOverTime = Array.Exists(inputs, input => input.GrowsOverTime);
        Array.ForEach(inputs, input => input._readers.Add(this));
    }

    /// <summary>The step's line in EXPLAIN; null for a step that only rearranges columns.</summary>
    public string? Title { get; }

    public Scope Scope { get; }

    public int Width => _needed.Length;

    public IReadOnlyList<ViewNode> Inputs { get; }

    /// <summary>For a source: its own columns, which precede those of the record, such as ROWTIME.</summary>
    public IReadOnlyList<ScopeColumn> Selectable { get; init; }

    public IReadOnlyList<ColumnFact> Facts { get; init; }

    public IReadOnlyList<UniqueKey> Keys { get; init; } = [];

    public bool IsAppendOnly { get; init; }

    /// <summary>Whether the number of rows keeps growing as records are appended to the source streams.</summary>
    public bool GrowsOverTime { get; init; }

    /// <summary>Describes the step's stored state for EXPLAIN; null for a stateless step.</summary>
    public string? StateDescription { get; init; }

    /// <summary>A warning for the user, set if the step's state grows without bound.</summary>
    public string? Warning { get; init; }

    /// <summary>For a step with state: whether its results are the same for any order of its input rows.</summary>
    public bool IgnoresInputOrder { get; init; }

    /// <summary>Whether the order of the step's rows has no effect on the view. Known after planning.</summary>
    public bool MayReorderRows =>
        _mayReorderRows ??= _readers.Count > 0 && _readers.TrueForAll(reader => reader.AcceptsAnyOrder);

    /// <summary>Called once when a column is marked as needed, to mark the input columns that it depends on.</summary>
    public Action<int>? OnColumnNeeded { get; init; }

    /// <summary>Adds the step to a topology. Called after planning of the whole query has finished.</summary>
    public required Func<ViewTopology, ViewNode, KRelation<object?[]>> Build { get; init; }

    public int[] NeededColumns => [.. Enumerable.Range(0, Width).Where(IsNeeded)];

    private bool AcceptsAnyOrder => StateDescription is null ? MayReorderRows : IgnoresInputOrder;

    public bool IsNeeded(int column) => _needed[column];

    public void MarkNeeded(IEnumerable<int> columns)
    {
        foreach (var column in columns)
        {
            MarkColumnNeeded(column);
        }
    }

    public void MarkColumnNeeded(int column)
    {
        if (!_needed[column])
        {
            _needed[column] = true;
            OnColumnNeeded?.Invoke(column);
        }
    }

    /// <summary>Marks a column as needed, unless the index refers to a column that a later step appended.</summary>
    public void MarkNeededIfPresent(int column)
    {
        if (column < Width)
        {
            MarkColumnNeeded(column);
        }
    }

    /// <summary>The same rows with other names.</summary>
    public ViewNode WithColumnNames(IReadOnlyList<ScopeColumn> columns, IReadOnlyList<ColumnFact>? facts = null) =>
        new(null, columns, this)
        {
            Facts = facts ?? Facts,
            Keys = Keys,
            OnColumnNeeded = MarkColumnNeeded,
            Build = (topology, _) => topology.GetOrBuild(this),
        };
}
