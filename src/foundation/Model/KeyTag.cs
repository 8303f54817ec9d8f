using System.Globalization;

namespace Milena.Model;

/// <summary>
/// A key's version together with the log that it came from. It does not match another record that has got the same
/// offset after a restore, a forced cutover or a recreated topic.
/// </summary>
/// <param name="Log">Has an empty id if the log is unknown. Then only the number is compared.</param>
internal readonly record struct KeyTag(long Version, LogVersion Log = default)
{
    private const char LogSeparator = '@';

    /// <summary>A negative version names no record, so it means the same in every log.</summary>
    public bool HasLog => Version >= 0 && Log.LogId != Guid.Empty;

    /// <summary>Reads exactly what <see cref="ToString"/> returns, for a version that a key can have.</summary>
    public static bool TryParse(string text, out KeyTag tag)
    {
        tag = default;
        var parts = text.Split(LogSeparator, 2);
        LogVersion log = default;
        var isLogInvalid = parts.Length > 1 && !LogVersion.TryParse(parts[1], out log);
        if (isLogInvalid || !long.TryParse(parts[0], CultureInfo.InvariantCulture, out var version))
        {
            return false;
        }

        tag = new KeyTag(version, log);
        return version >= KeyVersion.None && text == tag.ToString();
    }

    /// <summary>Whether this is the key's current tag, or its number without a log.</summary>
    public bool Matches(KeyTag current) =>
        Version == current.Version && (!HasLog || !current.HasLog || Log == current.Log);

    /// <summary><c>7@LOG</c>, or <c>7</c> without a log.</summary>
    public override string ToString()
    {
        var number = Version.ToString(CultureInfo.InvariantCulture);
        return HasLog ? $"{number}{LogSeparator}{Log}" : number;
    }
}
