using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Text.RegularExpressions;

namespace Milena.Platform;

/// <summary>
/// Recognizes secrets among settings, and takes them out of messages, which servers may quote them in. Thread-safe.
/// </summary>
/// <param name="placeholder">What is shown in place of a secret.</param>
internal sealed partial class Redactor(string placeholder = Redactor.Hidden)
{
    /// <summary>Kafka's placeholder.</summary>
    public const string Hidden = "[hidden]";

    public const string HiddenInPlans = "(secret)";

    public const string HiddenInConsole = "••••••";

    /// <summary>Replacing shorter values would garble messages, and thereby show the value.</summary>
    private const int ShortestHidden = 4;

    /// <summary>The longest first, because one may contain another.</summary>
    private ImmutableArray<string> _knownSecrets = [];

    /// <summary>
    /// Whether the name or the value of a setting indicates a secret. A reference such as <c>${env:KEY}</c> is none.
    /// </summary>
    /// <param name="name">The setting's name.</param>
    /// <param name="value">Null for none.</param>
    /// <param name="isDeclared">Whether the setting's definition calls it a password.</param>
    public static bool IsSecret(string name, string? value, bool isDeclared = false)
    {
        if (string.IsNullOrEmpty(value) || ProviderReferencePattern().IsMatch(value))
        {
            return false;
        }

        if (isDeclared || EmbeddedSecretPattern().IsMatch(value))
        {
            return true;
        }

        return IsSecretName(name) && !bool.TryParse(value, out _);
    }

    public static bool IsSecretName(string name) =>
        SecretNamePattern().IsMatch(name) && !HarmlessSuffixPattern().IsMatch(name);

    /// <summary>Whether a value is what an output shows in place of a secret.</summary>
    public static bool IsPlaceholder(string? value) => value is Hidden or HiddenInPlans or HiddenInConsole;

    /// <summary>
    /// A setting's value as outputs show it. It is hidden whole, because the end of a secret within it is only a guess.
    /// </summary>
    [return: NotNullIfNotNull(nameof(value))]
    public static string? Shown(string name, string? value) => IsSecret(name, value) ? Hidden : value;

    /// <summary>Adds a secret and the secrets within it, also as URLs spell them.</summary>
    public void Add(string? secret)
    {
        if (secret is null)
        {
            return;
        }

        var found = EmbeddedSecretPattern()
            .Matches(secret)
            .Select(match => match.Value[match.Groups["before"].Length..].Trim(' ', '"', '\''))
            // Braces may quote the secret. A bar, an ampersand or a space may belong to it, or begin the next header or
            // setting.
            .SelectMany(
                part => new[] { part, part.Split('|')[0], part.Split('&')[0], part.Split(' ')[0], part.Trim('{', '}') })
            .Append(secret.Trim())
            .SelectMany(text => new[] { text, Uri.EscapeDataString(text), Uri.UnescapeDataString(text) })
            .Where(text => text.Length >= ShortestHidden)
            .ToList();
        ImmutableInterlocked.Update(
            ref _knownSecrets, known => [.. known.Union(found).OrderByDescending(text => text.Length)]);
    }

    /// <summary>
    /// The text without the secrets that were added, and without what looks like a password in a URL or a list of
    /// settings.
    /// </summary>
    public string Hide(string text) => EmbeddedSecretPattern().Replace(HideKnown(text), "${before}" + placeholder);

    /// <summary>
    /// The text without the secrets that were added. Fast enough for each record, and leaves examples in a message as
    /// they are.
    /// </summary>
    public string HideKnown(string text) =>
        _knownSecrets.Aggregate(text, (rest, secret) => rest.Replace(secret, placeholder, StringComparison.Ordinal));

    [GeneratedRegex(
        @"passw|passphrase|[._]pass$|pwd|secret|credential|user\.info|jaas|token|authorization|scram$|ssl[._]key$"
            + "|(private|keystore|api|access|account|license)[._-]?key",
        RegexOptions.IgnoreCase)]
    private static partial Regex SecretNamePattern();

    [GeneratedRegex(
        @"[._](url|uri|location|path|type|source|class|provider|method|ms|mode|property|tokenkeypath|seconds|algorithm)$",
        RegexOptions.IgnoreCase)]
    private static partial Regex HarmlessSuffixPattern();

    [GeneratedRegex(@"^(\$\{[^:{}]+:[^{}]+\}:?)+\z")]
    private static partial Regex ProviderReferencePattern();

    /// <summary>
    /// A secret within a URL, a connection string, JSON, SQL, a header or a PEM block. The group <c>before</c> is the
    /// text that announces it.
    /// </summary>
    /// <remarks>Errors quote records of any size, so a search for an end that may be missing needs a bound.</remarks>
    [GeneratedRegex(
        """
        # In a connection string, only a semicolon ends an unquoted password. A quote that no word follows may end a JSON string around it.
        (?<before>((^|;)\s{0,16}([a-z]{1,24}[ ]?)?|\s(?=[^\s;]{1,256};\w))(password|pwd)[ \t]{0,16}=[ \t]{0,16})
            (?![\s']|\\?"|\$?\{) ([^;"\\\r\n] | \\?"(?=\w) | \\[^;"\r\n] | \\(?=;|$))+
        | (?<before>
            (password|passwd|pwd|credentials?|user\.info)[ \t]{0,16}=[ \t]{0,16}
            | (secret|token|[._]pass|(api|access|account|secret|private)[._-]?key|[?&](sig|signature|key))=
            | user_[\w.-]{1,64}=(?=\\?")
            | (password|passwd|pwd|secret|token|credentials?|(api|access|account|secret|private)[._-]?key)\\?["'][ ]?[:=][ ]?(?=\\?["'])
        ) (?!\\?["']?\$\{) (\\?"(\\"(?![\s,;}\]]|$)|""|[^"])*"|'([^']|'')*'|\{([^}\n]|\}\}){0,4096}\}|[^\s&;"\\]+)
        | (?<before>//[^/?\s:"\[]{0,256}:) (?!\$\{) ([^/?\s"]+|(?!\d*[/?])[^\s"@]{1,256}) (?=@)
        | (?<before>jdbc:oracle:\w+:[^/\s@]{1,256}/) (?!\$\{) ("[^"]{1,256}"|[^\s@]{1,1024}) (?=@)
        | (?<before>
            authorization(:[ ]?|\\?"[ ]?:[ ]?\\?") (?>([a-z]{2,12}[ ])?)
            | (api-key|(?-i:apikey)|(subscription|access)-key|(auth|access|api|private|security|vault)-token|client-secret|cookie):[ ]?
        ) (?!\$?\{) [^\s,"\\]+
        | (?<before>-----BEGIN[A-Z ]{1,20}PRIVATE[ ]KEY-----) [\s\S]{1,16384}? (?=-----END)
        """,
        RegexOptions.IgnoreCase | RegexOptions.IgnorePatternWhitespace | RegexOptions.ExplicitCapture)]
    private static partial Regex EmbeddedSecretPattern();
}
