namespace Milena.Sql.Postgres.Regexes;

/// <summary>A part with a quantifier. Its groups have the text of the last repetition.</summary>
/// <param name="max">Null for no limit.</param>
internal sealed class RepeatNode(PatternNode item, int min, int? max, Preference preference)
    : PatternNode(preference, item.HasGroups)
{
    public override List<int> Advance(List<int> positions, Scan scan)
    {
        for (var count = 0; count < min && positions.Count > 0; count++)
        {
            scan.Search.CountSteps(1);
            positions = item.Advance(positions, scan);
        }

        if (item is CharacterNode character && max is null)
        {
            return character.AdvanceRepeatedly(positions, scan);
        }

        // A position is first reached with the fewest repetitions, so a later visit cannot lead further.
        scan.Search.CountSteps(positions.Count + 1);
        var reached = new HashSet<int>(positions);
        for (var count = min; count < (max ?? int.MaxValue) && positions.Count > 0; count++)
        {
            positions = AddNewPositions(item.Advance(positions, scan), reached);
            // The caller copies the result into a set of its own.
            scan.Search.ReservePositions(2 * reached.Count);
        }

        return [.. reached];
    }

    protected override void Capture(int start, int end, PatternSearch search)
    {
        if (min > 0)
        {
            // The earlier repetitions choose their length together.
            var earlier = new RepeatNode(item, min - 1, max - 1, Preference);
            var lastStarts = item.Advance([end], Scan.Backward(search, start));
            item.CaptureGroups(earlier.ChooseEnd(start, lastStarts, Scan.Forward(search, end)), end, search);
        }
        else if (start < end)
        {
            item.CaptureGroups(FindLastStart(start, end, search), end, search);
        }
        else if (max != 0 && item.Preference != Preference.Shortest && item.Matches(start, end, search))
        {
            item.CaptureGroups(start, end, search);
        }
    }

    /// <returns>The positions that the set lacked.</returns>
    private static List<int> AddNewPositions(List<int> positions, HashSet<int> reached)
    {
        // This runs for each repetition, and most have one position. They get no list of their own.
        if (positions is [var only])
        {
            return reached.Add(only) ? positions : [];
        }

        return positions.FindAll(reached.Add);
    }

    /// <summary>Lets each repetition choose a length other than zero, from the left.</summary>
    private int FindLastStart(int start, int end, PatternSearch search)
    {
        HashSet<int>? restStarts = null;
        var position = start;
        for (var count = 1; ; count++)
        {
            if (restStarts is null || max is not null)
            {
                var rest = new RepeatNode(item, min: 0, max - count, Preference);
                restStarts = [.. rest.Advance([end], Scan.Backward(search, position))];
            }

            var next = ChooseRepetitionEnd(position, end, restStarts, search);
            if (next == end)
            {
                return position;
            }

            position = next;
        }
    }

    private int ChooseRepetitionEnd(int start, int end, HashSet<int> restStarts, PatternSearch search)
    {
        // If each repetition of (.*?,) read the whole rest, the time would be quadratic. So its range grows by steps.
        var length = item.Preference == Preference.Shortest ? 1 : end - start;
        while (true)
        {
            var limit = Math.Min(start + length, end);
            var ends = KeepUsableEnds(item.Advance([start], Scan.Forward(search, limit)), start, restStarts);
            if (ends.Count > 0 || limit == end)
            {
                return item.Choose(ends);
            }

            length *= 2;
        }
    }

    /// <remarks>A loop, because a lambda would be allocated for each repetition.</remarks>
    private static List<int> KeepUsableEnds(List<int> ends, int start, HashSet<int> restStarts)
    {
        var usable = new List<int>(ends.Count);
        foreach (var end in ends)
        {
            if (end > start && restStarts.Contains(end))
            {
                usable.Add(end);
            }
        }

        return usable;
    }
}
