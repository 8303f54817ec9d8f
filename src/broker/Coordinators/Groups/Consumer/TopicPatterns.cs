using System.Collections.Immutable;
using System.Text.RegularExpressions;
using Milena.Metadata.Image;
using Milena.Model;

namespace Milena.Coordinators.Groups.Consumer;

/// <summary>The topics that a regular expression matched.</summary>
/// <param name="Topics">In ascending order.</param>
/// <param name="MetadataOffset">As of which the cluster's topics were compared.</param>
/// <param name="AtMs">When that was, UTC milliseconds since 1970.</param>
internal sealed record ResolvedPattern(IReadOnlyList<string> Topics, long MetadataOffset, long AtMs);

/// <summary>The regular expressions of a group's members, with the topics that they match.</summary>
/// <remarks>The time for a match grows with the length of the topic's name alone, whatever the expression; look-around and back-references are therefore not known.</remarks>
internal sealed class TopicPatterns
{
    /// <summary>In characters. What a shorter one may grow to is bounded by the engine.</summary>
    private const int LongestPattern = 10_000;

    /// <summary>The cluster's topics are not compared with the same expression more often.</summary>
    private static readonly TimeSpan LeastInterval = TimeSpan.FromSeconds(1);

    /// <summary>They are compared again though they are the same, because members may have got the right to see others.</summary>
    private static readonly TimeSpan MostInterval = TimeSpan.FromMinutes(10);

    private readonly Dictionary<string, (ImmutableDictionary<string, TopicImage> Topics, DateTimeOffset At)> _compared = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, ResolvedPattern> _resolved = new(StringComparer.Ordinal);

    public IReadOnlyDictionary<string, ResolvedPattern> All => _resolved;

    public IReadOnlyList<string> TopicsOf(string pattern) => _resolved.TryGetValue(pattern, out var resolved) ? resolved.Topics : [];

    public static Refusal? Check(string pattern)
    {
        try
        {
            Compile(pattern);
            return null;
        }
        catch (Exception e) when (e is ArgumentException or NotSupportedException)
        {
            return new Refusal(ErrorCode.InvalidRegularExpression, $"SubscribedTopicRegex `{pattern}` is not a valid regular expression: {e.Message}");
        }
    }

    /// <summary>Compares an expression with the topics that there are, if they are others than the last time.</summary>
    /// <returns>Null if it matches what it did before.</returns>
    public ResolvedPattern? Resolve(string pattern, Func<string, bool> maySee, in Step step)
    {
        var topics = step.Cluster.TopicsByName;
        var former = _resolved.GetValueOrDefault(pattern);
        if (former is not null && _compared.TryGetValue(pattern, out var last) && step.Now - last.At < (ReferenceEquals(last.Topics, topics) ? MostInterval : LeastInterval))
        {
            return null;
        }

        _compared[pattern] = (topics, step.Now);
        var regex = Compile(pattern);
        var matching = topics.Keys.Where(name => regex.IsMatch(name) && maySee(name)).Order(StringComparer.Ordinal).ToList();
        return former is not null && former.Topics.SequenceEqual(matching, StringComparer.Ordinal) ? null : new ResolvedPattern(matching, step.Cluster.Offset, step.NowMs);
    }

    public void Set(string pattern, ResolvedPattern? resolved)
    {
        if (resolved is null)
        {
            _resolved.Remove(pattern);
            _compared.Remove(pattern);
        }
        else
        {
            _resolved[pattern] = resolved;
        }
    }

    /// <summary>The expression must match a whole name.</summary>
    private static Regex Compile(string pattern) => pattern.Length > LongestPattern
        ? throw new ArgumentException($"it has more than {LongestPattern} characters.")
        : new Regex($@"\A(?:{Re2Syntax.ToDotNet(pattern)})\z", RegexOptions.NonBacktracking | RegexOptions.CultureInvariant);
}
