using System.Collections.Immutable;
using System.Globalization;
using System.Text.RegularExpressions;
using Milena.Model;
using Milena.Platform;

namespace Milena.Wire;

/// <summary>A mirror's settings: the client settings for its source cluster, and what to copy. Immutable.</summary>
public sealed partial class MirrorSettings : IEquatable<MirrorSettings>
{
    private static readonly Redactor Redactor = new("(hidden)");

    /// <summary>A client setting with such a suffix is a secret. That is not true of connector settings.</summary>
    private static readonly string[] SecretSuffixes = ["key", "key.pem"];

    private readonly Lazy<NamePatterns> _topics;
    private readonly Lazy<List<(string Text, Lazy<NamePatterns> Pattern)>> _topicParts;
    private readonly Lazy<NamePatterns> _excludedTopics;
    private readonly Lazy<NamePatterns> _groups;
    private readonly Lazy<NamePatterns> _excludedGroups;
    private readonly Lazy<NamePatterns> _readerGroups;
    private readonly Lazy<NamePatterns> _writerGroups;

    /// <summary>Stores the settings without validating them. Call <see cref="Check"/> to validate.</summary>
    public MirrorSettings(IReadOnlyDictionary<string, string> all)
    {
        All = all.ToImmutableSortedDictionary(StringComparer.Ordinal);
        _topics = new(() => CompilePatterns("topics"));
        _excludedTopics = new(() => CompilePatterns("topics.exclude"));
        _topicParts = new(
            () => [.. SplitPatterns("topics").Select(part => (part, new Lazy<NamePatterns>(() => new([part]))))]);
        _groups = new(() => CompilePatterns("groups"));
        _excludedGroups = new(() => CompilePatterns("groups.exclude"));
        _readerGroups = new(() => CompilePatterns("groups.readers"));
        _writerGroups = new(() => CompilePatterns("groups.writers"));
    }

    /// <summary>All settings by name, with their secrets.</summary>
    public IReadOnlyDictionary<string, string> All { get; }

    /// <summary>The source's brokers (<c>bootstrap.servers</c>).</summary>
    public string Servers => Find("bootstrap.servers") ?? "";

    /// <summary>TLS and the login at the source.</summary>
    /// <exception cref="FormatException">A setting is not understood.</exception>
    public SecurityOptions Security => SecurityOptions.From(All.GetValueOrDefault);

    /// <summary>The limit for the records of the whole mirror (<c>max.bytes.per.second</c>); null for none.</summary>
    public long? MaxBytesPerSecond => FindPositiveNumber("max.bytes.per.second", long.MaxValue);

    /// <summary>
    /// How long a source topic must be without writes before its cutover (<c>switch.quiet.ms</c>).
    /// </summary>
    public TimeSpan SwitchQuiet =>
        TimeSpan.FromMilliseconds(FindPositiveNumber("switch.quiet.ms", max: 3_600_000) ?? 2000);

    /// <summary>Whether any groups are copied.</summary>
    public bool HasGroups => Find("groups") is not null;

    /// <summary>
    /// How long a consumer waits for its offsets while the source does not respond (<c>groups.wait.ms</c>).
    /// </summary>
    public TimeSpan GroupsWait =>
        TimeSpan.FromMilliseconds(FindPositiveNumber("groups.wait.ms", int.MaxValue) ?? 30_000);

    /// <summary>Whether access rules, quotas and users are copied (<c>access</c>).</summary>
    public bool CopiesAccess => Find("access") == "true";

    /// <summary>The source's schema registry (<c>schemas.url</c>); null if schemas are not copied.</summary>
    public string? SchemasUrl => Find("schemas.url");

    /// <summary>The source's Connect worker (<c>connect.url</c>); null if connectors are not copied.</summary>
    public string? ConnectUrl => Find("connect.url");

    /// <summary>
    /// The service id of the source's SQL servers (<c>sql.service.id</c>); null if statements are not copied.
    /// </summary>
    public string? SqlServiceId => Find("sql.service.id");

    /// <summary>Returns a value for display: null for a secret, and URLs without their credentials.</summary>
    public static string? Shown(string name, string value)
    {
        var isSecret = Redactor.IsSecretName(name)
            || name.Contains("header", StringComparison.OrdinalIgnoreCase)
            || Array.Exists(SecretSuffixes, suffix => name.EndsWith(suffix, StringComparison.OrdinalIgnoreCase));
        return isSecret ? null : Redactor.Hide(LoginInSetting().Replace(value, "://"));
    }

    /// <summary>The value of a setting; null if it is not set, or empty.</summary>
    public string? Find(string name) => All.GetValueOrDefault(name) is { Length: > 0 } value ? value : null;

    /// <summary>Whether <c>topics</c> and <c>topics.exclude</c> choose a topic.</summary>
    /// <remarks>
    /// Coordinator topics and <c>_schemas</c> are never mirrored. The internal topics of other services are mirrored
    /// only if they are listed by exact name.
    /// </remarks>
    public bool TakesTopic(string name)
    {
        if (name.StartsWith("__", StringComparison.Ordinal) || name == "_schemas")
        {
            return false;
        }

        var isPerSite = StatefulFeatures.FindTopic(name) is { IsPerSite: true } || OtherProductTopic().IsMatch(name);
        var isIncluded = isPerSite ? IsListedByExactName(name) : _topics.Value.IsMatch(name);
        return isIncluded && !_excludedTopics.Value.IsMatch(name);
    }

    /// <summary>
    /// The patterns in the <c>topics</c> setting that match none of these topics, and may be mistyped.
    /// </summary>
    public IEnumerable<string> PatternsWithout(IReadOnlyCollection<string> topics) =>
        _topicParts.Value.Where(part => !topics.Contains(part.Text) && !topics.Any(part.Pattern.Value.IsMatch))
            .Select(part => part.Text);

    /// <summary>Whether <c>groups</c> and <c>groups.exclude</c> choose a group.</summary>
    public bool TakesGroup(string name) => _groups.Value.IsMatch(name) && !_excludedGroups.Value.IsMatch(name);

    /// <summary>Whether <c>groups.readers</c> says that a group's application writes to no mirrored topic.</summary>
    public bool IsReaderGroup(string name) => _readerGroups.Value.IsMatch(name);

    /// <summary>
    /// Whether <c>groups.writers</c> says that a group's application may write to any mirrored topic.
    /// </summary>
    public bool IsWriterGroup(string name) => _writerGroups.Value.IsMatch(name);

    /// <summary>Validates the settings without contacting the source.</summary>
    /// <returns>An error message, or null if the settings are valid.</returns>
    public string? Check()
    {
        try
        {
            // Reading each property parses its setting, and throws if the setting is invalid.
            _ = (Security, MaxBytesPerSecond, SwitchQuiet, GroupsWait, _topics.Value, _excludedTopics.Value,
                _groups.Value, _excludedGroups.Value);
            _ = (_readerGroups.Value, _writerGroups.Value);
        }
        catch (FormatException e)
        {
            return Hide(e.Message);
        }

        if (Servers.Length == 0)
        {
            return "bootstrap.servers must name brokers of the source.";
        }

        if (Servers.Contains("://", StringComparison.Ordinal))
        {
            return "bootstrap.servers takes addresses such as kafka1:9092, without a scheme.";
        }

        if (Find("topics") is null)
        {
            return "topics must say which topics to copy.";
        }

        string[] flags = ["access", "source.standby"];
        if (Array.Find(flags, flag => Find(flag) is not (null or "true" or "false")) is { } invalidFlag)
        {
            return $"{invalidFlag} is true or false.";
        }

        string[] urlSettings = ["schemas.url", "connect.url"];
        foreach (var name in urlSettings)
        {
            if (Find(name) is { } url && !IsHttp(url))
            {
                return $"{name} takes a URL that begins with http:// or https://.";
            }
        }

        return null;
    }

    /// <summary>A text, such as the message of an error, without the secrets of these settings.</summary>
    public string Hide(string text)
    {
        foreach (var (name, value) in All.Where(pair => pair.Value.Length > 3))
        {
            text = text.Replace(value, Shown(name, value) ?? "(hidden)", StringComparison.Ordinal);
        }

        return LoginInUrl().Replace(text, "://");
    }

    /// <summary>These settings with some of them changed. A null value removes a setting.</summary>
    public MirrorSettings With(IEnumerable<KeyValuePair<string, string?>> changes)
    {
        ArgumentNullException.ThrowIfNull(changes);
        var settings = All.ToImmutableDictionary();
        foreach (var (name, value) in changes)
        {
            settings = value is null ? settings.Remove(name) : settings.SetItem(name, value);
        }

        return new MirrorSettings(settings);
    }

    /// <inheritdoc/>
    public bool Equals(MirrorSettings? other) =>
        other is not null && (ReferenceEquals(this, other) || All.SequenceEqual(other.All));

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as MirrorSettings);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Servers, All.Count);

    private static bool IsHttp(string url) =>
        Uri.TryCreate(url, UriKind.Absolute, out var address) && address.Scheme is "http" or "https";

    [GeneratedRegex(@"://[^/\s]*@")]
    private static partial Regex LoginInUrl();

    /// <summary>
    /// Broader than <see cref="LoginInUrl"/>: users put unescaped spaces and slashes in URL passwords.
    /// </summary>
    [GeneratedRegex("://.*@", RegexOptions.Singleline)]
    private static partial Regex LoginInSetting();

    [GeneratedRegex(@"^(?:_schemas_.*|_confluent.*|_redpanda\..*|mm2-.*\.internal)$")]
    private static partial Regex OtherProductTopic();

    /// <summary>A comma that is not within braces or brackets.</summary>
    [GeneratedRegex(@",(?![^{\[]*[}\]])")]
    private static partial Regex Separator();

    private bool IsListedByExactName(string topic) => _topicParts.Value.Exists(part => part.Text == topic);

    private IEnumerable<string> SplitPatterns(string name) =>
        Separator().Split(Find(name) ?? "").Select(part => part.Trim()).Where(part => part != "");

    private NamePatterns CompilePatterns(string name)
    {
        try
        {
            return new NamePatterns(SplitPatterns(name));
        }
        catch (Exception e) when (e is ArgumentException or NotSupportedException)
        {
            throw new FormatException(
                $"{name} takes regular expressions with commas in between, such as 'orders.*,payments'. {e.Message}",
                e);
        }
    }

    private long? FindPositiveNumber(string name, long max)
    {
        if (Find(name) is not { } text)
        {
            return null;
        }

        var isNumber = long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number);
        if (!isNumber || number <= 0 || number > max)
        {
            throw new FormatException($"{name} is a number from 1 to {max}, not '{text}'.");
        }

        return number;
    }
}
