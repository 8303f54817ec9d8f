using Milena.Sql.Analysis;
using Milena.Streams;

namespace Milena.Sql.Views;

/// <summary>What is known about a column at planning time.</summary>
/// <param name="SlackMs">
/// For a column that follows event time: how much earlier its value can be than the time of the record that changes its
/// row. Null for others.
/// </param>
/// <param name="Rank">Set for a ranking that a condition on this column may still limit.</param>
internal readonly record struct ColumnFact(long? SlackMs = null, RankColumn? Rank = null);

/// <summary>Columns that no two rows share.</summary>
/// <param name="IsEnforced">Whether one task emits all changes of a key, each removal before the next addition.</param>
internal sealed record UniqueKey(int[] Columns, bool IsEnforced);

/// <summary>A step of a view's plan.</summary>
/// <remarks>
/// Rows have the columns of <see cref="Scope"/>. A column that no later step needs may be null, so it is neither
/// computed nor stored.
/// </remarks>
internal sealed class ViewNode
{
    private readonly bool[] _needed;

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
        Grows = Array.Exists(inputs, input => input.Grows);
    }

    /// <summary>Its line in EXPLAIN; null for a step that only arranges columns.</summary>
    public string? Title { get; }

    public Scope Scope { get; }

    public int Width => _needed.Length;

    public IReadOnlyList<ViewNode> Inputs { get; }

    /// <summary>The columns that a star stands for.</summary>
    public IReadOnlyList<ScopeColumn> Selectable { get; init; }

    public IReadOnlyList<ColumnFact> Facts { get; init; }

    public IReadOnlyList<UniqueKey> Keys { get; init; } = [];

    /// <summary>As in <see cref="PullQueries.Relation.Untyped"/>.</summary>
    public IReadOnlyDictionary<int, Compiled>? Untyped { get; init; }

    public bool IsAppendOnly { get; init; }

    /// <summary>Whether it has more rows the longer its streams are written.</summary>
    public bool Grows { get; init; }

    /// <summary>What it stores; null for nothing.</summary>
    public string? State { get; init; }

    /// <summary>Set if that state grows without a bound.</summary>
    public string? Warning { get; init; }

    /// <summary>Called once for each column that is needed, to pass the need on to the inputs.</summary>
    public Action<int>? OnNeed { get; init; }

    /// <summary>Adds the step to a topology. Called when the whole query is planned.</summary>
    public required Func<ViewTopology, ViewNode, KRelation<object?[]>> Build { get; init; }

    public int[] NeededColumns => [.. Enumerable.Range(0, Width).Where(IsNeeded)];

    public bool IsNeeded(int column) => _needed[column];

    public void MarkNeeded(IEnumerable<int> columns)
    {
        foreach (var column in columns)
        {
            Need(column);
        }
    }

    public void Need(int column)
    {
        if (!_needed[column])
        {
            _needed[column] = true;
            OnNeed?.Invoke(column);
        }
    }

    /// <summary>For a step that appends columns to this one: ignores the appended columns.</summary>
    public void MarkNeededIfPresent(int column)
    {
        if (column < Width)
        {
            Need(column);
        }
    }

    /// <summary>The same rows with other names.</summary>
    public ViewNode WithColumnNames(
        IReadOnlyList<ScopeColumn> columns,
        IReadOnlyList<ScopeColumn> selectable,
        IReadOnlyList<ColumnFact>? facts = null) =>
        new(null, columns, this)
        {
            Selectable = selectable,
            Facts = facts ?? Facts,
            Keys = Keys,
            OnNeed = Need,
            Build = (topology, _) => topology.GetOrBuild(this),
        };
}
