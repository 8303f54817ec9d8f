namespace Milena.Sql.Postgres.Regexes;

/// <summary>Parts that follow each other. An earlier part's preference takes priority over a later one's.</summary>
internal sealed class SequenceNode(List<PatternNode> items)
    : PatternNode(FindFirstPreference(items), items.Exists(item => item.HasGroups))
{
    /// <summary>Neighbours without groups that have the same preference choose their length together.</summary>
    public static PatternNode Of(List<PatternNode> items)
    {
        var parts = new List<PatternNode>();
        var run = new List<PatternNode>();
        var runPreference = Preference.None;
        foreach (var item in items)
        {
            var hasBoth = runPreference != Preference.None && item.Preference != Preference.None;
            if (item.HasGroups || (hasBoth && item.Preference != runPreference))
            {
                EndRun();
                parts.Add(item);
                continue;
            }

            run.Add(item);
            runPreference = runPreference == Preference.None ? item.Preference : runPreference;
        }

        EndRun();
        return Join(parts);

        void EndRun()
        {
            if (run.Count > 0)
            {
                parts.Add(Join(run));
            }

            run = [];
            runPreference = Preference.None;
        }
    }

    public override List<int> Advance(List<int> positions, Scan scan)
    {
        scan.Search.CountSteps(1);
        for (var i = 0; i < items.Count && positions.Count > 0; i++)
        {
            var item = scan.IsBackward ? items[^(i + 1)] : items[i];
            positions = item.Advance(positions, scan);
        }

        return positions;
    }

    protected override void Capture(int start, int end, PatternSearch search)
    {
        var restStarts = new Stack<List<int>>();
        restStarts.Push([end]);
        var heldCount = 0;
        for (var i = items.Count - 1; i > 0; i--)
        {
            restStarts.Push(items[i].Advance(restStarts.Peek(), Scan.Backward(search, start)));
            heldCount += restStarts.Peek().Count;
            search.ReservePositions(heldCount);
        }

        var position = start;
        foreach (var item in items)
        {
            var itemEnd = item.ChooseEnd(position, restStarts.Pop(), Scan.Forward(search, end));
            item.CaptureGroups(position, itemEnd, search);
            position = itemEnd;
        }
    }

    private static PatternNode Join(List<PatternNode> parts) => parts is [var only] ? only : new SequenceNode(parts);

    private static Preference FindFirstPreference(List<PatternNode> parts) =>
        parts.Select(part => part.Preference).FirstOrDefault(preference => preference != Preference.None);
}
