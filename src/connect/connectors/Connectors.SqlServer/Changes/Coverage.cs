namespace Milena.Connectors.SqlServer;

/// <summary>
/// Determines which change table covers each range of a table's commits, and detects lost changes. Performs no I/O.
/// </summary>
internal static class Coverage
{
    /// <summary>The value of <see cref="Position.Tables"/> at a commit.</summary>
    public static string TablesAt(Captures captures, Lsn commit) =>
        string.Join(',', GetTableIdsCapturedAt(captures, commit).Distinct());

    /// <returns>
    /// A description of a gap between the position and a table's changes; null if no table has a gap.
    /// </returns>
    public static string? FindGap(Captures captures, Position position)
    {
        var previouslyCapturedIds = position.Tables.Split(',', StringSplitOptions.TrimEntries).ToHashSet();
        var covered = GetTableIdsCapturedAt(captures, position.Next).ToHashSet();
        var lost = captures.Instances.Select(instance => instance.Table).Concat(captures.Uncaptured)
            .FirstOrDefault(table => previouslyCapturedIds.Contains($"{table.Id}") && !covered.Contains(table.Id));
        if (lost is null)
        {
            return null;
        }

        return $"the changes of {lost} after {position.Commit} were cleaned up, or its capture was disabled. "
            + $"To go on without them, remove {lost.Id} from the offset's {Position.TablesKey}, or use {ChangeConfig.TableExclude}";
    }

    /// <summary>
    /// The ranges of commits to read, both ends included. A newer change table takes over from its first commit on.
    /// </summary>
    public static IEnumerable<(CaptureInstance Instance, Lsn First, Lsn Last)> SplitIntoRanges(
        Captures captures, Lsn first, Lsn last)
    {
        foreach (var tableInstances in captures.Instances.Where(instance => instance.Start is not null)
            .GroupBy(instance => instance.Table.Id))
        {
            var end = last.Value;
            foreach (var instance in tableInstances.Reverse())
            {
                var start = UInt128.Max(first.Value, instance.Start!.Value.Value);
                if (start <= end)
                {
                    yield return (instance, new Lsn(start), new Lsn(end));
                    end = start - 1;
                }
            }
        }
    }

    private static IEnumerable<int> GetTableIdsCapturedAt(Captures captures, Lsn commit) =>
        captures.Instances.Where(instance => instance.Start <= commit).Select(instance => instance.Table.Id);
}
