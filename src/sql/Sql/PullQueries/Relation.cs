using Milena.Sql.Analysis;
using Milena.Sql.Columns;
using Milena.Sql.Execution;

namespace Milena.Sql.PullQueries;

/// <summary>Rows that a query works on.</summary>
/// <param name="Scope">The columns that expressions can name, in the order of a row's values.</param>
/// <param name="Selectable">The columns that a star stands for.</param>
/// <param name="Read">Reads the rows from the beginning.</param>
internal sealed record Relation(
    Scope Scope, IReadOnlyList<ScopeColumn> Selectable, Func<IAsyncEnumerable<object?[]>> Read)
{
    /// <summary>The estimate that is used if the number of rows is unknown.</summary>
    private const long DefaultRowEstimate = 100_000;

    public Func<IAsyncEnumerable<object?[]>> Read { get; private init; } = Read;

    /// <summary>For a table: the names of its key columns.</summary>
    public IReadOnlyCollection<string> Keys { get; init; } = [];

    /// <summary>Estimates how many rows there are at most.</summary>
    public Func<Task<long>> CountAsync { get; init; } = () => Task.FromResult(DefaultRowEstimate);

    /// <summary>
    /// An optional pushdown callback. It receives a column name, and a function that returns the only value of that
    /// column that the query needs. The function may be called only once reading has started.
    /// </summary>
    public Action<string, Func<object?>>? Narrow { get; init; }

    /// <summary>Reads the same rows as column batches; null if the relation does not support batches.</summary>
    public BatchSplit? Batches { get; private init; }

    /// <summary>Null if the rows cannot be read in parts.</summary>
    private Split? Split { get; init; }

    private Run? Run { get; init; }

    /// <summary>A relation in which a star stands for all columns.</summary>
    public static Relation Of(IReadOnlyList<ScopeColumn> columns, Func<IAsyncEnumerable<object?[]>> read) =>
        new(new Scope(columns), columns, read);

    /// <summary>A relation whose rows can be read in parts.</summary>
    public static Relation Of(Scope scope, IReadOnlyList<ScopeColumn> selectable, Split split, Run run) =>
        new(scope, selectable, () => Parts.GatherAsync(split, run)) { Split = split, Run = run };

    /// <inheritdoc cref="PullQueries.Split"/>
    public Task<IReadOnlyList<IAsyncEnumerable<object?[]>>> SplitAsync(
        bool keepsPartitions, CancellationToken cancellation) =>
        Split?.Invoke(keepsPartitions, cancellation)
        ?? Task.FromResult<IReadOnlyList<IAsyncEnumerable<object?[]>>>([Read()]);

    public Relation Where(Compiled condition, Run run) =>
        Map(rows => rows.Where(row => Planner.IsSatisfied(condition, row, run.Report)));

    /// <summary>Applies a step that looks at each row by itself. Each reader applies it to its part.</summary>
    public Relation Map(Func<IAsyncEnumerable<object?[]>, IAsyncEnumerable<object?[]>> step)
    {
        if (Split is not { } split)
        {
            var read = Read;
            return this with { Read = () => step(read()) };
        }

        Split mapped = async (keepsPartitions, cancellation) =>
        {
            var parts = await split(keepsPartitions, cancellation);
            return [.. parts.Select(step)];
        };
        return this with { Batches = null, Split = mapped, Read = () => Parts.GatherAsync(mapped, Run!) };
    }

    /// <summary>As <see cref="Map"/>, for a step whose rows have other columns.</summary>
    public Relation Map(
        IReadOnlyList<ScopeColumn> columns, Func<IAsyncEnumerable<object?[]>, IAsyncEnumerable<object?[]>> step) =>
        Map(step) with { Scope = new Scope(columns), Selectable = columns, Keys = [], Narrow = null };

    /// <summary>Returns a relation with the same columns, whose rows come from <paramref name="read"/>.</summary>
    public Relation WithRows(Func<IAsyncEnumerable<object?[]>> read) =>
        this with { Read = read, Split = null, Batches = null };

    /// <summary>Returns a relation with the same columns, whose rows come from <paramref name="batches"/>.</summary>
    public Relation WithBatches(BatchSplit batches, Run run)
    {
        Split rows = async (keepsPartitions, cancellation) =>
        {
            var parts = await batches(keepsPartitions, cancellation);
            return [.. parts.Select(part => part.SelectMany(batch => batch.ReadRows()))];
        };
        return this with { Batches = batches, Split = rows, Run = run, Read = () => Parts.GatherAsync(rows, run) };
    }
}
