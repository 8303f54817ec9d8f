using System.Globalization;

namespace Milena.Model;

/// <summary>
/// Names the log to which a stored offset belongs. Store it beside the offset, and check it with
/// <see cref="LogHistory.FindDivergence"/>: two versions that are not equal may still name the same records.
/// </summary>
/// <param name="LogId">Empty if the cluster has no topic ids.</param>
/// <param name="ForkId">The id of the newest <see cref="TopicFork"/>; 0 if there is none.</param>
/// <param name="UnforkedEndOffset">
/// No fork of the partition starts below this offset. It limits what is repeated in a copy of the log that does not
/// know the fork, as when one backup is restored twice. 0 is always safe.
/// </param>
internal readonly record struct LogVersion(Guid LogId, long ForkId, long UnforkedEndOffset = 0)
{
    /// <summary>The text form never has more characters.</summary>
    public const int MaxLength = 64;

    /// <exception cref="FormatException">The text is not from <see cref="ToString"/>.</exception>
    public static LogVersion Parse(string text)
    {
        if (!TryParse(text, out var version))
        {
            throw new FormatException($"'{text}' is no log version.");
        }

        return version;
    }

    public static bool TryParse(string? text, out LogVersion version)
    {
        if (text?.Split('.') is [var log, var fork, var end]
            && Uuid.TryParse(log, out var logId)
            && long.TryParse(fork, NumberStyles.None, CultureInfo.InvariantCulture, out var forkId)
            && long.TryParse(end, NumberStyles.None, CultureInfo.InvariantCulture, out var unforkedEndOffset))
        {
            version = new LogVersion(logId, forkId, unforkedEndOffset);
            return true;
        }

        version = default;
        return false;
    }

    /// <summary><c>LOG.FORK.OFFSET</c>, in letters, digits, dots, hyphens and underscores.</summary>
    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"{Uuid.ToText(LogId)}.{ForkId}.{UnforkedEndOffset}");
}
