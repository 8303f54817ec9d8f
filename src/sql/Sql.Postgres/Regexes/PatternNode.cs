namespace Milena.Sql.Postgres.Regexes;

/// <summary>Which of its possible matches a part of a pattern takes.</summary>
internal enum Preference
{
    /// <summary>The part has only one length.</summary>
    None,
    Longest,
    Shortest,
}

/// <summary>A part of a regular expression. It works on sets of positions, so it never backtracks.</summary>
internal closed class PatternNode(Preference preference, bool hasGroups)
{
    public Preference Preference => preference;

    public bool HasGroups => hasGroups;

    /// <summary>Lists the distinct positions that a match of the node reaches from any of the given ones.</summary>
    /// <remarks>The result may be the argument, so neither may be changed.</remarks>
    public abstract List<int> Advance(List<int> positions, Scan scan);

    /// <summary>Sets the groups within the node, for a range of the text that it matches.</summary>
    public void CaptureGroups(int start, int end, PatternSearch search)
    {
        if (hasGroups)
        {
            Capture(start, end, search);
        }
    }

    public int Choose(IEnumerable<int> ends) => preference == Preference.Shortest ? ends.Min() : ends.Max();

    public bool Matches(int start, int end, PatternSearch search) =>
        Advance([start], Scan.Forward(search, end)).Contains(end);

    /// <summary>The preferred end of a match, among those from which the rest of the pattern matches.</summary>
    public int ChooseEnd(int start, IEnumerable<int> restStarts, Scan scan) =>
        Choose(Advance([start], scan).Intersect(restStarts));

    protected virtual void Capture(int start, int end, PatternSearch search) =>
        throw new InvalidOperationException("The node has no groups.");
}

/// <summary>One character: a literal, a class, a set or the dot.</summary>
internal sealed class CharacterNode(string atom) : PatternNode(Preference.None, hasGroups: false)
{
    private const byte Accepted = 1;
    private const byte Rejected = 2;

    /// <summary>Zero for an untested character. Threads share it, and all write the same values.</summary>
    private readonly byte[] _asciiResults = new byte[128];

    public override List<int> Advance(List<int> positions, Scan scan)
    {
        scan.Search.CountSteps(positions.Count + 1);
        var reached = new List<int>();
        foreach (var position in positions)
        {
            if (FindNextPosition(position, scan) is { } next)
            {
                reached.Add(next);
            }
        }

        return reached;
    }

    /// <summary>As <see cref="Advance"/>, for any number of such characters. It reads each character once.</summary>
    public List<int> AdvanceRepeatedly(List<int> positions, Scan scan)
    {
        var direction = scan.IsBackward ? -1 : 1;
        var reached = new List<int>();
        foreach (var start in positions.OrderBy(position => position * direction))
        {
            var isInLastRun = reached.Count > 0 && start * direction <= reached[^1] * direction;
            int? next = isInLastRun ? null : start;
            while (next is { } position)
            {
                reached.Add(position);
                scan.Search.CountSteps(1);
                scan.Search.ReservePositions(reached.Count);
                next = FindNextPosition(position, scan);
            }
        }

        return reached;
    }

    /// <returns>Null if the scan is at its limit, or the character there does not match.</returns>
    private int? FindNextPosition(int position, Scan scan)
    {
        var search = scan.Search;
        if (scan.IsBackward)
        {
            var previous = position - search.GetCharacterLength(position - 2);
            return position > scan.Limit && Accepts(previous, search) ? previous : null;
        }

        var isMatch = position < scan.Limit && Accepts(position, search);
        return isMatch ? position + search.GetCharacterLength(position) : null;
    }

    private bool Accepts(int position, PatternSearch search)
    {
        var character = search.Text[position];
        if (!char.IsAscii(character))
        {
            return search.MatchesAt(atom, position);
        }

        if (_asciiResults[character] == 0)
        {
            _asciiResults[character] = search.MatchesAt(atom, position) ? Accepted : Rejected;
        }

        return _asciiResults[character] == Accepted;
    }
}

/// <summary>An anchor, a word boundary or a look-around, which takes no character.</summary>
internal sealed class ConstraintNode(string atom) : PatternNode(Preference.None, hasGroups: false)
{
    public override List<int> Advance(List<int> positions, Scan scan)
    {
        scan.Search.CountSteps(positions.Count + 1);
        return positions.FindAll(position => scan.Search.MatchesAt(atom, position));
    }
}

internal sealed class GroupNode(int number, PatternNode inner) : PatternNode(inner.Preference, hasGroups: true)
{
    public override List<int> Advance(List<int> positions, Scan scan) => inner.Advance(positions, scan);

    protected override void Capture(int start, int end, PatternSearch search)
    {
        search.Groups[number] = start..end;
        inner.CaptureGroups(start, end, search);
    }
}

internal sealed class AlternationNode(List<PatternNode> branches)
    : PatternNode(Preference.Longest, branches.Exists(branch => branch.HasGroups))
{
    public override List<int> Advance(List<int> positions, Scan scan)
    {
        List<int> reached = [];
        foreach (var branch in branches)
        {
            var ends = branch.Advance(positions, scan);
            if (ends.Count > 0)
            {
                scan.Search.CountSteps(reached.Count + 1);
                reached = reached.Count == 0 ? ends : [.. reached.Union(ends)];
            }
        }

        return reached;
    }

    protected override void Capture(int start, int end, PatternSearch search) =>
        branches.First(branch => branch.Matches(start, end, search)).CaptureGroups(start, end, search);
}
