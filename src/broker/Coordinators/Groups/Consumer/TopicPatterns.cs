using System.Collections.Immutable;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Patterns;

namespace Milena.Coordinators.Groups.Consumer;

/// <summary>The topics that a regular expression matched.</summary>
/// <param name="Topics">In ascending order.</param>
/// <param name="MetadataOffset">The metadata offset at which the topics were matched.</param>
/// <param name="AtMs">The time of the match, in Unix milliseconds.</param>
internal sealed record ResolvedPattern(IReadOnlyList<string> Topics, long MetadataOffset, long AtMs);

/// <summary>The regular expressions of a group's members, with the topics that they match.</summary>
/// <remarks>
/// Matching time depends only on the length of the topic name, for any expression. Look-around and back-references are
/// therefore not supported.
/// </remarks>
internal sealed class TopicPatterns
{
    /// <summary>The limit in characters. The regex engine limits how far a shorter pattern may expand.</summary>
    private const int MaxPatternLength = 10_000;

    /// <summary>The shortest time between two matches of the same expression against the cluster's topics.</summary>
    private static readonly TimeSpan MinInterval = TimeSpan.FromSeconds(1);

    /// <summary>
    /// After this time, unchanged topics are matched again, because members may have been authorized to see more of
    /// them.
    /// </summary>
    private static readonly TimeSpan MaxInterval = TimeSpan.FromMinutes(10);

    private readonly Dictionary<string, (ImmutableDictionary<string, TopicImage> Topics, DateTimeOffset At)> _lastMatches = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, ResolvedPattern> _resolved = new(StringComparer.Ordinal);

    public IReadOnlyDictionary<string, ResolvedPattern> All => _resolved;

    public IReadOnlyList<string> TopicsOf(string pattern) =>
        _resolved.TryGetValue(pattern, out var resolved) ? resolved.Topics : [];

    public static GroupError? Check(string pattern)
    {
        if (CompilePattern(pattern, out var problem) is not null)
        {
            return null;
        }

        return new GroupError(
            ErrorCode.InvalidRegularExpression,
            $"The subscription's pattern `{pattern}` cannot be read as RE2: {problem}");
    }

    /// <summary>
    /// Matches an expression against the cluster's topics, if they have changed since the last match.
    /// </summary>
    /// <returns>Null if no new match is due, or if the matching topics are unchanged.</returns>
    public ResolvedPattern? Resolve(string pattern, Func<string, bool> maySee, in Step step)
    {
        var topics = step.Cluster.TopicsByName;
        var former = _resolved.GetValueOrDefault(pattern);
        if (former is not null && _lastMatches.TryGetValue(pattern, out var lastMatch))
        {
            var interval = ReferenceEquals(lastMatch.Topics, topics) ? MaxInterval : MinInterval;
            if (step.Now - lastMatch.At < interval)
            {
                return null;
            }
        }

        _lastMatches[pattern] = (topics, step.Now);
        // The log may hold an expression that this broker version rejects. It matches no topic, so that the group
        // keeps working.
        var regex = CompilePattern(pattern, out _);
        var matching = topics.Keys.Where(name => regex?.IsMatch(name) == true && maySee(name))
            .Order(StringComparer.Ordinal)
            .ToList();
        if (former is not null && former.Topics.SequenceEqual(matching, StringComparer.Ordinal))
        {
            return null;
        }

        return new ResolvedPattern(matching, step.Cluster.Offset, step.WallTimeMs);
    }

    public void Set(string pattern, ResolvedPattern? resolved)
    {
        if (resolved is null)
        {
            _resolved.Remove(pattern);
            _lastMatches.Remove(pattern);
        }
        else
        {
            _resolved[pattern] = resolved;
        }
    }

    /// <summary>Compiles an expression so that it matches only whole topic names.</summary>
    /// <returns>Null if the expression is refused.</returns>
    private static RegularExpression? CompilePattern(string pattern, out string problem)
    {
        if (pattern.Length > MaxPatternLength)
        {
            problem = $"it has more than {MaxPatternLength} characters.";
            return null;
        }

        try
        {
            var regex = new RegularExpression(pattern, RegexDialect.Re2, isWhole: true, Timeout.InfiniteTimeSpan);
            problem = "it looks around, refers to a group, or repeats too much.";
            return regex.IsLinear ? regex : null;
        }
        catch (FormatException e)
        {
            problem = e.Message;
            return null;
        }
    }
}
