using Milena.Sql.Analysis;

namespace Milena.Sql.PullQueries;

/// <summary>Evaluates set-returning functions.</summary>
internal static class SetRows
{
    /// <summary>Enumerates the sets in lockstep until all are exhausted. Shorter sets are padded with nulls.</summary>
    public static IEnumerable<object?[]> Zip(List<Compiled> sets, object?[] row, Run run)
    {
        var readers = sets.ConvertAll(set => ((IEnumerable<object?>?)set.Evaluate(row) ?? []).GetEnumerator());
        try
        {
            while (true)
            {
                run.Cancellation.ThrowIfCancellationRequested();
                var items = new object?[readers.Count];
                var hasAny = false;
                for (var i = 0; i < items.Length; i++)
                {
                    if (readers[i].MoveNext())
                    {
                        items[i] = readers[i].Current;
                        hasAny = true;
                    }
                }

                if (!hasAny)
                {
                    yield break;
                }

                yield return items;
            }
        }
        finally
        {
            readers.ForEach(reader => reader.Dispose());
        }
    }
}
