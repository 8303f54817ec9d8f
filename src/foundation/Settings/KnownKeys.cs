using System.IO.Enumeration;
using Milena.Platform;

namespace Milena.Settings;

/// <summary>
/// The configuration keys that a component supports. Produces uniform warnings about all other keys.
/// </summary>
/// <remarks>This class never receives values, so its messages cannot contain secrets.</remarks>
/// <param name="names">The supported keys. An asterisk matches any text.</param>
internal sealed class KnownKeys(IEnumerable<string> names, bool ignoreCase = false)
{
    private const int MaxShownLength = 200;
    private const int MaxWordLength = 24;
    private const int MaxOmittedWords = 2;

    private readonly HashSet<string> _names =
        new(names, ignoreCase ? StringComparer.OrdinalIgnoreCase : StringComparer.Ordinal);

    /// <summary>Keys that are accepted for compatibility with another product, but are ignored.</summary>
    public KnownKeys? WithoutEffect { get; init; }

    /// <summary>The message about a key that is not known.</summary>
    /// <param name="nearest">The most similar known key; null if there is none.</param>
    /// <param name="noun">What the message calls the key, such as "variable".</param>
    public static string Describe(string key, string? nearest, string noun = "setting")
    {
        var suggestion = nearest is null ? "" : $" The nearest known one is '{nearest}'.";
        return $"Unknown {noun} '{FormatKeyForDisplay(key)}'.{suggestion}";
    }

    /// <summary>
    /// Truncates a key for display, to avoid revealing secrets. A syntax error in a file can make a value part of its
    /// key, or turn a line of a certificate into a key.
    /// </summary>
    public static string FormatKeyForDisplay(string key)
    {
        var start = key.Length - key.AsSpan().TrimStart().Length;
        var separator = key.AsSpan().Trim().IndexOfAny("=: \t\r\n");
        var name = separator < 0 ? key : key[..(start + separator)];
        var looksLikeSecret = name.Length > MaxWordLength && !name.AsSpan().ContainsAny("._-");
        var length = looksLikeSecret ? 0 : Math.Min(name.Length, MaxShownLength);
        return length < key.Length ? $"{key[..length]}..." : key;
    }

    public bool Has(string key) =>
        _names.Contains(key)
        || _names.Any(name => name.Contains('*') && FileSystemName.MatchesSimpleExpression(name, key, ignoreCase));

    public bool IsMistyped(string key) => !Has(key) && Spelling.FindMistyped(key, _names) is not null;

    /// <returns>The most similar known key; null if none is similar.</returns>
    public string? Nearest(string key)
    {
        var known = _names.Concat(WithoutEffect?._names ?? []).Where(name => !name.EndsWith('*')).ToList();
        var modernizedKey = key.Replace("whitelist", "include", StringComparison.Ordinal)
            .Replace("blacklist", "exclude", StringComparison.Ordinal);
        return Spelling.FindMistyped(key, known)
            ?? Spelling.Nearest(modernizedKey, known.Where(name => IsPlausibleSuggestion(modernizedKey, name, known)));
    }

    /// <returns>Null for a key that has an effect, else a warning.</returns>
    public string? Check(string key)
    {
        if (Has(key))
        {
            return null;
        }

        if (WithoutEffect?.Has(key) == true)
        {
            return $"The setting '{FormatKeyForDisplay(key)}' has no effect here.";
        }

        return Describe(key, Nearest(key));
    }

    /// <summary>The warnings about some keys, in the order of the keys' names.</summary>
    public IEnumerable<string> Check(IEnumerable<string> keys) =>
        keys.Order(StringComparer.Ordinal).Select(Check).OfType<string>();

    /// <summary>
    /// Rejects a suggestion that has far more or far fewer words than the key, or that is merely the key's parent, as
    /// <c>transforms</c> is for <c>transforms.a.b</c>.
    /// </summary>
    private static bool IsPlausibleSuggestion(string key, string name, List<string> known)
    {
        var keyWords = key.AsSpan().Count('.') + 1;
        var nameWords = name.AsSpan().Count('.') + 1;
        var prefix = $"{name}.";
        var isParent = key.StartsWith(prefix, StringComparison.Ordinal)
            && known.Exists(other => other.StartsWith(prefix, StringComparison.Ordinal));
        return !isParent && nameWords <= keyWords + MaxOmittedWords && 2 * nameWords > keyWords;
    }
}
