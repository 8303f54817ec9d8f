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
    private readonly bool _isCacheable;
    private readonly OuterColumns? _definingScope;
    private readonly List<OuterColumns> _readerScopes = [];
    private List<object?[]>? _cachedRows;

    /// <param name="isFixed">False if the rows differ on each read, and so cannot be cached.</param>
    /// <param name="definingScope">The outer columns of the query whose WITH clause defines the rows.</param>
    public SharedRows(Relation rows, Run run, bool isFixed, OuterColumns? definingScope = null)
    {
        _rows = rows;
        _run = run;
        _isCacheable = isFixed;
        _definingScope = definingScope;
        run.ScheduleAtStart(() => IsCached ? LoadCacheAsync() : Task.CompletedTask);
    }

    public int ReaderCount { get; private set; }

    /// <summary>Whether the rows are cached. Valid only after the whole query is planned.</summary>
    private bool IsCached => _isCacheable && (ReaderCount > 1 || _readerScopes.Exists(outer => outer.IsUsed));

    /// <param name="outer">
    /// The outer columns of the subquery that reads the rows; null if the reader runs only once.
    /// </param>
    public Relation AddReader(OuterColumns? outer)
    {
        ReaderCount++;
        if (outer is not null)
        {
            _readerScopes.Add(outer);
            if (!_isCacheable)
            {
                outer.MarkRowsChanging(_definingScope);
            }
        }

        var rows = CreateCachingRelation(_rows, ReadCachedRowsAsync);
        return rows with { Keys = _rows.Keys, CountAsync = async () => _cachedRows?.Count ?? await _rows.CountAsync() };
    }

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
            Keys = source.Keys,
            CountAsync = async () => IsCached ? 1 : await source.CountAsync(),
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

    /// <summary>Chooses between the cache and the source at read time, when <see cref="IsCached"/> is known.</summary>
    private Relation CreateCachingRelation(Relation source, Func<IAsyncEnumerable<object?[]>> readCache)
    {
        return Relation.Of(source.Scope, source.Selectable, SplitRowsAsync, _run);

        async Task<IReadOnlyList<IAsyncEnumerable<object?[]>>> SplitRowsAsync(
            bool keepsPartitions, CancellationToken cancellation)
        {
            if (IsCached)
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
