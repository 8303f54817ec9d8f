using Milena.Sql.Analysis;
using Milena.Sql.Execution;

namespace Milena.Sql.PullQueries;

/// <summary>Rows that are read several times, and therefore kept: those of a query with a name, and those that a sub-query reads for each row around it.</summary>
internal sealed class SharedRows
{
    private readonly Relation _rows;
    private readonly Run _run;
    private readonly bool _isFixed;
    private readonly List<OuterColumns> _around = [];
    private int _uses;
    private List<object?[]>? _kept;

    /// <param name="isFixed">False where they differ each time, and cannot be kept.</param>
    public SharedRows(Relation rows, Run run, bool isFixed)
    {
        (_rows, _run, _isFixed) = (rows, run, isFixed);
        run.First(() => IsKept ? LoadAsync() : Task.CompletedTask);
    }

    /// <summary>Known when the whole query is planned.</summary>
    private bool IsKept => _isFixed && (_uses > 1 || _around.Exists(outer => outer.IsUsed));

    /// <param name="outer">What is around the query that reads them; null where that is read once.</param>
    public Relation Use(OuterColumns? outer)
    {
        _uses++;
        if (outer is not null)
        {
            _around.Add(outer);
        }

        return _rows with { Read = () => IsKept ? KeptAsync() : _rows.Read() };
    }

    /// <summary>Those rows alone that have a value in an expression, found without a look at the others.</summary>
    /// <param name="wanted">Differs each time that they are read, and not with their columns.</param>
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
        // They stay until the query has ended.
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
