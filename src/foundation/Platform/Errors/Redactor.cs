using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Text.RegularExpressions;

namespace Milena.Platform;

/// <summary>
/// Detects secrets in settings, and removes them from messages, such as server errors that quote them. Thread-safe.
/// </summary>
/// <param name="placeholder">What is shown in place of a secret.</param>
internal sealed partial class Redactor(string placeholder = Redactor.Hidden)
{
    /// <summary>Kafka's placeholder.</summary>
    public const string Hidden = "[hidden]";

    public const string HiddenInPlans = "(secret)";

    public const string HiddenInConsole = "••••••";

    /// <summary>
    /// Shorter secrets are not replaced. They would match inside ordinary words, which garbles the message and lets a
    /// reader infer the secret.
    /// </summary>
    private const int MinSecretLength = 4;

    /// <summary>Sorted longest first, because one secret may contain another.</summary>
    private ImmutableArray<string> _knownSecrets = [];

    /// <summary>
    /// Whether a setting's name or value indicates a secret. A reference such as <c>${env:KEY}</c> is not a secret.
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

    /// <summary>A malformed URL has no known structure, so anything before an @ may be a password.</summary>
    public static string HideUserInfo(string malformedUrl)
    {
        var separator = malformedUrl.LastIndexOf('@');
        return separator < 0 ? malformedUrl : Hidden + malformedUrl[separator..];
    }

    /// <summary>
    /// Returns a setting's value for display. A value that contains a secret is replaced entirely, because the end of
    /// an embedded secret cannot be detected reliably.
    /// </summary>
    [return: NotNullIfNotNull(nameof(value))]
    public static string? GetDisplayValue(string name, string? value) => IsSecret(name, value) ? Hidden : value;

    /// <summary>Registers a secret, the secrets embedded in it, and their URL-encoded and URL-decoded forms.</summary>
    public void Add(string? secret)
    {
        if (secret is null)
        {
            return;
        }

        var found = EmbeddedSecretPattern()
            .Matches(secret)
            .Select(match => match.Value[match.Groups["before"].Length..].Trim(' ', '"', '\''))
            // The secret's bounds are ambiguous, so register each candidate. Braces may quote it, and '|', '&' or a
            // space may either belong to it or start the next header or setting.
            .SelectMany(
                part => new[] { part, part.Split('|')[0], part.Split('&')[0], part.Split(' ')[0], part.Trim('{', '}') })
            .Append(secret.Trim())
            .SelectMany(text => new[] { text, Uri.EscapeDataString(text), Uri.UnescapeDataString(text) })
            .Where(text => text.Length >= MinSecretLength)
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
    /// Replaces only the registered secrets. Unlike <see cref="Hide"/>, it is fast enough to call for each record, and
    /// does not alter examples in a message that merely look like secrets.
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
    /// Matches a secret within a URL, a connection string, JSON, SQL, a header or a PEM block. The group <c>before</c>
    /// captures the text that precedes the secret, such as <c>password=</c>.
    /// </summary>
    /// <remarks>
    /// The alternatives are, in order: an unquoted connection string password, a key-value pair, a URL's user info, an
    /// Oracle JDBC URL, an HTTP header, and a PEM private key. Searches for a closing delimiter are bounded, because an
    /// error may quote a record of any size in which the delimiter is missing.
    /// </remarks>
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
