using Milena.Sql.Analysis;
using Milena.Sql.Execution;

namespace Milena.Sql.PullQueries;

/// <summary>
/// Caches rows that are read several times: those of a named query, and those that a correlated subquery reads for each
/// outer row.
/// </summary>
internal sealed class SharedRows
{
    private readonly Relation _rows;
    private readonly Run _run;
    private readonly bool _isCached;
    private List<object?[]>? _cachedRows;

    /// <param name="isCached">False if the rows are read only once, or differ on each read.</param>
    public SharedRows(Relation rows, Run run, bool isCached)
    {
        _rows = rows;
        _run = run;
        _isCached = isCached;
        Rows = CreateCachingRelation(rows, ReadCachedRowsAsync) with
        {
            CountAsync = async () => _cachedRows?.Count ?? await rows.CountAsync(),
        };
        if (isCached)
        {
            run.ScheduleAtStart(LoadCacheAsync);
        }
    }

    /// <summary>The rows, for any number of readers.</summary>
    public Relation Rows { get; }

    /// <summary>
    /// Returns a relation that finds the cached rows where <paramref name="rowValue"/> equals
    /// <paramref name="lookupValue"/> through a hash index. If the rows are not cached, it returns all of them.
    /// </summary>
    /// <param name="lookupValue">May change with each read, but does not depend on the rows' columns.</param>
    public Relation CreateLookup(Relation source, Compiled rowValue, Compiled lookupValue)
    {
        Dictionary<object?[], List<object?[]>>? byValue = null;
        return CreateCachingRelation(source, LookUpRowsAsync) with
        {
            CountAsync = async () => _isCached ? 1 : await source.CountAsync(),
        };

        async IAsyncEnumerable<object?[]> LookUpRowsAsync()
        {
            if (byValue is null)
            {
                byValue = new(RowEqualityComparer.Instance);
                await FillIndexAsync(byValue, rowValue);
            }

            if (Planner.EvaluateOrNull(lookupValue, []) is { } item && byValue.TryGetValue([item], out var found))
            {
                foreach (var row in found)
                {
                    yield return row;
                }
            }
        }
    }

    private Relation CreateCachingRelation(Relation source, Func<IAsyncEnumerable<object?[]>> readCache)
    {
        return Relation.Of(source.Scope, source.Selectable, SplitRowsAsync, _run);

        async Task<IReadOnlyList<IAsyncEnumerable<object?[]>>> SplitRowsAsync(
            bool keepsPartitions, CancellationToken cancellation)
        {
            if (_isCached)
            {
                return [readCache()];
            }

            return await source.SplitAsync(keepsPartitions, cancellation);
        }
    }

    private async Task FillIndexAsync(Dictionary<object?[], List<object?[]>> index, Compiled value)
    {
        var reservation = _run.OpenReservation();
        await foreach (var row in ReadCachedRowsAsync())
        {
            object?[] key = [Planner.EvaluateOrNull(value, row)];
            if (!index.TryGetValue(key, out var bucket))
            {
                reservation.Grow(Sizes.Of(key) + (3 * Sizes.Entry));
                bucket = [];
                index[key] = bucket;
            }

            bucket.Add(row);
        }
    }

    private async IAsyncEnumerable<object?[]> ReadCachedRowsAsync()
    {
        if (_cachedRows is null)
        {
            await LoadCacheAsync();
        }

        foreach (var row in _cachedRows!)
        {
            _run.Cancellation.ThrowIfCancellationRequested();
            yield return row;
        }
    }

    /// <remarks>The reservation is not disposed, because the rows are kept until the query ends.</remarks>
    private async Task LoadCacheAsync() =>
        _cachedRows ??= await Parts.LoadAllRowsAsync(_rows, _run.OpenReservation(), _run);
}
