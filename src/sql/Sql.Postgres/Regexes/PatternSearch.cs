using System.Diagnostics;
using System.Text.RegularExpressions;
using Milena.Patterns;

namespace Milena.Sql.Postgres.Regexes;

/// <summary>Finds the matches of a pattern in one text, and chooses among them as PostgreSQL does.</summary>
/// <remarks>
/// .NET's engine finds where a match starts, but ends it at the first choice that succeeds. So the pattern's tree then
/// lists all possible ends, takes the longest or shortest, and divides that match among the groups.
/// </remarks>
internal sealed class PatternSearch(string text, PatternTree tree, CancellationToken cancellation)
{
    /// <summary>The limit for one match. It is about a second's work, and the same on each node.</summary>
    private const long MaxSteps = 20_000_000;

    /// <summary>Added to the limit, so that an ordinary pattern matches a text of any length.</summary>
    private const long StepsPerCharacter = 32;

    /// <summary>Covers a position in the growing sets and lists of a few nodes.</summary>
    private const int BytesPerPosition = 64;

    /// <summary>The limit for the look-arounds of one match. Each is one step, however long it takes.</summary>
    private static readonly TimeSpan MaxLookAroundTime = TimeSpan.FromSeconds(2);

    private readonly Dictionary<string, Regex> _regexesByAtom = [];
    private long _steps;
    private TimeSpan _lookAroundTime;
    private int _reservedPositions;

    public string Text => text;

    /// <summary>The groups of the current match, as in <see cref="PatternMatch"/>.</summary>
    public Range?[] Groups { get; private set; } = [];

    /// <param name="expression">The whole pattern.</param>
    /// <exception cref="RegexMatchTimeoutException">A match takes too long.</exception>
    public IEnumerable<PatternMatch> FindMatches(RegularExpression expression)
    {
        var regex = expression.SelectRegex(text);
        var position = 0;
        while (position <= text.Length && regex.Match(text, position) is { Success: true } candidate)
        {
            var match = ChooseMatch(Allocations.ReserveMatch(candidate));
            yield return match;
            position = match.End > match.Start ? match.End : match.End + GetCharacterLength(match.End);
        }
    }

    public bool MatchesAt(string atom, int position)
    {
        if (!_regexesByAtom.TryGetValue(atom, out var regex))
        {
            regex = tree.CompileAtom(atom).SelectRegex(text);
            _regexesByAtom[atom] = regex;
        }

        var isLookAround = atom.StartsWith('(');
        return isLookAround ? MatchLookAround(regex, position) : regex.IsMatch(text, position);
    }

    /// <summary>2 for a surrogate pair; otherwise 1, also outside of the text.</summary>
    public int GetCharacterLength(int position) =>
        position >= 0 && position < text.Length && char.IsSurrogatePair(text, position) ? 2 : 1;

    public void CountSteps(int count)
    {
        cancellation.ThrowIfCancellationRequested();
        _steps += count;
        if (_steps > MaxSteps + (StepsPerCharacter * text.Length))
        {
            throw new RegexMatchTimeoutException();
        }
    }

    /// <summary>Reserves the memory for a number of positions that are held at the same time.</summary>
    public void ReservePositions(int count)
    {
        if (count > _reservedPositions)
        {
            CallGuard.ReserveWorstCase((long)BytesPerPosition * (count - _reservedPositions));
            _reservedPositions = count;
        }
    }

    private bool MatchLookAround(Regex regex, int position)
    {
        cancellation.ThrowIfCancellationRequested();
        if (_lookAroundTime > MaxLookAroundTime)
        {
            throw new RegexMatchTimeoutException();
        }

        var startedAt = Stopwatch.GetTimestamp();
        var isMatch = regex.IsMatch(text, position);
        _lookAroundTime += Stopwatch.GetElapsedTime(startedAt);
        return isMatch;
    }

    private PatternMatch ChooseMatch(Match candidate)
    {
        _steps = 0;
        _lookAroundTime = TimeSpan.Zero;
        var start = candidate.Index;
        var candidateEnd = start + candidate.Length;
        var limit = tree.Root.Preference == Preference.Shortest ? candidateEnd : text.Length;
        var ends = tree.Root.Advance([start], Scan.Forward(this, limit));
        if (ends.Count == 0)
        {
            // Only .NET's engine can match half of a surrogate pair.
            return PatternMatch.Of(text, candidate);
        }

        var end = tree.Root.Choose(ends);
        Groups = new Range?[tree.GroupCount + 1];
        Groups[0] = start..end;
        tree.Root.CaptureGroups(start, end, this);
        CallGuard.ReserveWorstCase((long)sizeof(char) * Groups.Length * Math.Max(0, end - candidateEnd));
        return new PatternMatch(text, Groups);
    }
}

/// <summary>The direction in which a node reads a text, and the position that it does not pass.</summary>
internal readonly record struct Scan(PatternSearch Search, int Limit, bool IsBackward)
{
    public static Scan Forward(PatternSearch search, int end) => new(search, end, IsBackward: false);

    public static Scan Backward(PatternSearch search, int start) => new(search, start, IsBackward: true);
}
