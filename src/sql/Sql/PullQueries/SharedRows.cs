using Milena.Sql.Analysis;
using Milena.Sql.Execution;

namespace Milena.Sql.PullQueries;

/// <summary>Caches rows that are read several times: those of a named query, and those that a correlated subquery reads for each outer row.</summary>
internal sealed class SharedRows
{
    private readonly Relation _rows;
    private readonly Run _run;
    private readonly bool _isFixed;
    private readonly List<OuterColumns> _around = [];
    private int _uses;
    private List<object?[]>? _kept;

    /// <param name="isFixed">False if the rows differ on each read, and so cannot be cached.</param>
    public SharedRows(Relation rows, Run run, bool isFixed)
    {
        (_rows, _run, _isFixed) = (rows, run, isFixed);
        run.First(() => IsKept ? LoadAsync() : Task.CompletedTask);
    }

    /// <summary>Whether the rows are cached. Valid only after the whole query is planned.</summary>
    private bool IsKept => _isFixed && (_uses > 1 || _around.Exists(outer => outer.IsUsed));

    /// <param name="outer">The outer columns of the subquery that reads the rows; null if the reader runs only once.</param>
    public Relation Use(OuterColumns? outer)
    {
        _uses++;
        if (outer is not null)
        {
            _around.Add(outer);
        }

        return _rows with { Read = () => IsKept ? KeptAsync() : _rows.Read() };
    }

    /// <summary>Only the rows in which an expression has the wanted value. Cached rows are found through a hash index.</summary>
    /// <param name="wanted">May change with each read, but does not depend on the rows' columns.</param>
    public Relation Use(Relation use, Compiled value, Compiled wanted)
    {
        Dictionary<SqlKey, List<object?[]>>? byValue = null;
        async IAsyncEnumerable<object?[]> FindAsync()
        {
            if (byValue is null)
            {
                byValue = [];
                await foreach (var row in KeptAsync())
                {
                    var key = new SqlKey([Planner.Try(value, row)]);
                    if (!byValue.TryGetValue(key, out var same))
                    {
                        byValue[key] = same = [];
                    }

                    same.Add(row);
                }
            }

            if (Planner.Try(wanted, []) is { } one && byValue.TryGetValue(new SqlKey([one]), out var found))
            {
                foreach (var row in found)
                {
                    yield return row;
                }
            }
        }

        return use with { Read = () => IsKept ? FindAsync() : use.Read() };
    }

    private async IAsyncEnumerable<object?[]> KeptAsync()
    {
        if (_kept is null)
        {
            await LoadAsync();
        }

        foreach (var row in _kept!)
        {
            yield return row;
        }
    }

    private async Task LoadAsync()
    {
        // The holding is never released, because the rows are kept until the query ends.
        var held = _run.Hold();
        var rows = new List<object?[]>();
        await foreach (var row in _rows.Read())
        {
            held.Add();
            rows.Add(row);
        }

        _kept = rows;
    }
}
