using Milena.Sql.Analysis;
using Milena.Sql.Execution;

namespace Milena.Sql.PullQueries;

/// <summary>Caches rows that are read several times: those of a named query, and those that a correlated subquery reads for each outer row.</summary>
internal sealed class SharedRows
{
    private readonly Relation _rows;
    private readonly Run _run;
    private readonly bool _isFixed;
    private readonly OuterColumns? _home;
    private readonly List<OuterColumns> _around = [];
    private List<object?[]>? _kept;

    /// <param name="isFixed">False if the rows differ on each read, and so cannot be cached.</param>
    /// <param name="home">The outer columns of the query that names the rows.</param>
    public SharedRows(Relation rows, Run run, bool isFixed, OuterColumns? home = null)
    {
        _rows = rows;
        _run = run;
        _isFixed = isFixed;
        _home = home;
        run.First(() => IsCached ? LoadAsync() : Task.CompletedTask);
    }

    public int Uses { get; private set; }

    /// <summary>Whether the rows are cached. Valid only after the whole query is planned.</summary>
    private bool IsCached => _isFixed && (Uses > 1 || _around.Exists(outer => outer.IsUsed));

    /// <param name="outer">The outer columns of the subquery that reads the rows; null if the reader runs only once.</param>
    public Relation Use(OuterColumns? outer)
    {
        Uses++;
        if (outer is not null)
        {
            _around.Add(outer);
            if (!_isFixed)
            {
                outer.MarkRowsChanging(_home);
            }
        }

        var rows = Relation.Of(
            _rows.Scope,
            _rows.Selectable,
            async (keepsPartitions, cancellation) => IsCached ? [CachedAsync()] : await _rows.SplitAsync(keepsPartitions, cancellation),
            _run);
        return rows with { Keys = _rows.Keys, CountAsync = async () => _kept?.Count ?? await _rows.CountAsync() };
    }

    /// <summary>Only the rows in which an expression has the wanted value. Cached rows are found through a hash index.</summary>
    /// <param name="wanted">May change with each read, but does not depend on the rows' columns.</param>
    public Relation Use(Relation use, Compiled value, Compiled wanted)
    {
        Dictionary<object?[], List<object?[]>>? byValue = null;
        async IAsyncEnumerable<object?[]> FindAsync()
        {
            if (byValue is null)
            {
                var held = _run.Hold();
                byValue = new(RowEqualityComparer.Instance);
                await foreach (var row in CachedAsync())
                {
                    object?[] key = [Planner.Try(value, row)];
                    if (!byValue.TryGetValue(key, out var same))
                    {
                        held.Grow(Sizes.Of(key) + (3 * Sizes.Entry));
                        byValue[key] = same = [];
                    }

                    same.Add(row);
                }
            }

            if (Planner.Try(wanted, []) is { } item && byValue.TryGetValue([item], out var found))
            {
                foreach (var row in found)
                {
                    yield return row;
                }
            }
        }

        return Relation.Of(
            use.Scope,
            use.Selectable,
            async (keepsPartitions, cancellation) => IsCached ? [FindAsync()] : await use.SplitAsync(keepsPartitions, cancellation),
            _run) with
        {
            Keys = use.Keys,
            CountAsync = async () => IsCached ? 1 : await use.CountAsync(),
        };
    }

    private async IAsyncEnumerable<object?[]> CachedAsync()
    {
        if (_kept is null)
        {
            await LoadAsync();
        }

        foreach (var row in _kept!)
        {
            _run.Cancellation.ThrowIfCancellationRequested();
            yield return row;
        }
    }

    /// <remarks>The holding is not released, because the rows are kept until the query ends.</remarks>
    private async Task LoadAsync() => _kept ??= await Parts.ListAsync(_rows, _run.Hold(), _run);
}
