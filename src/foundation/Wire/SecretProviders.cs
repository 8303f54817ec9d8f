using System.Text.RegularExpressions;
using Milena.Platform;
using Milena.Platform.Text;

namespace Milena.Wire;

/// <summary>
/// Kafka's <c>config.providers</c>, which put secrets into settings: <c>${file:/etc/shop.properties:password}</c>,
/// <c>${directory:/run/secrets:password}</c>, <c>${env:PASSWORD}</c>.
/// </summary>
/// <remarks>
/// A provider works only if <c>config.providers</c> names it. No message of this class has a secret in it.
/// </remarks>
internal sealed partial class SecretProviders
{
    /// <summary>The setting that names the providers, and the beginning of the names of their own settings.</summary>
    public const string Setting = "config.providers";

    private static readonly TimeSpan MatchTimeout = TimeSpan.FromSeconds(5);

    /// <summary>The providers by name. Each takes a path and a key, and returns the secret or null.</summary>
    private readonly Dictionary<string, Func<string, string, string?>> _byName = [];

    /// <summary>Sets up the providers that the settings name. Nothing is read yet.</summary>
    /// <param name="setting">The value of a setting by Kafka's name; null where it is not set.</param>
    /// <exception cref="FormatException">
    /// A provider's class is missing or unknown, or its parameter is malformed.
    /// </exception>
    public SecretProviders(Func<string, string?> setting)
    {
        foreach (var name in SplitList(setting(Setting)))
        {
            var prefix = $"{Setting}.{name}";
            var type = setting($"{prefix}.class")
                ?? throw new FormatException($"{Setting} names {name}, and {prefix}.class is missing.");
            var pathsSetting = $"{prefix}.param.allowed.paths";
            _byName[name] = type[(type.LastIndexOf('.') + 1)..] switch
            {
                "FileConfigProvider" => RestrictToAllowedPaths(pathsSetting, setting, (path, _) => path, ReadProperty),
                "DirectoryConfigProvider" => RestrictToAllowedPaths(pathsSetting, setting, Path.Combine, ReadFile),
                "EnvVarConfigProvider" => CreateEnvironmentProvider($"{prefix}.param.allowlist.pattern", setting),
                _ => throw new FormatException(
                    $"'{type}' is no value for {prefix}.class: it takes FileConfigProvider, DirectoryConfigProvider or EnvVarConfigProvider."),
            };
        }
    }

    /// <summary>Looks up an environment variable. The default reads this process's environment.</summary>
    public Func<string, string?> Variable { get; init; } = Environment.GetEnvironmentVariable;

    /// <summary>
    /// Whether a backslash in a properties file is a character of the secret. Otherwise it escapes, as in Java.
    /// </summary>
    public bool KeepsBackslashes { get; init; }

    /// <summary>Whether a file must be within <c>allowed.paths</c> after its symbolic links are resolved too.</summary>
    public bool ConfinesLinks { get; init; }

    /// <summary>
    /// Replaces the references in a value with their secrets. References to unknown providers are left unchanged.
    /// </summary>
    /// <exception cref="FormatException">A secret is missing, is not allowed, or cannot be read.</exception>
    public string Resolve(string value) =>
        _byName.Count > 0 && value.Contains("${", StringComparison.Ordinal)
            ? Reference().Replace(value, ResolveReference)
            : value;

    private static string[] SplitList(string? list) =>
        (list ?? "").Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    /// <param name="getFile">Returns the file that a path and a key name.</param>
    private Func<string, string, string?> RestrictToAllowedPaths(
        string name,
        Func<string, string?> setting,
        Func<string, string, string> getFile,
        Func<string, string, string?> read)
    {
        var allowedFolders = SplitList(setting(name)).Select(AsFolder).ToList();
        return (path, key) =>
        {
            if (path.Length == 0)
            {
                return null;
            }

            var isAllowed = allowedFolders.Count == 0
                || allowedFolders.Exists(folder => AsFolder(path).StartsWith(folder, StringComparison.Ordinal));
            if (!isAllowed)
            {
                throw new UnauthorizedAccessException($"The path {path} is not among those that {name} allows.");
            }

            if (ConfinesLinks && allowedFolders.Count > 0 && !RealPaths.IsWithinAny(getFile(path, key), allowedFolders))
            {
                throw new UnauthorizedAccessException($"A link leads out of the paths that {name} allows.");
            }

            return read(path, key);
        };

        static string AsFolder(string path) =>
            Path.GetFullPath(path).TrimEnd(Path.DirectorySeparatorChar) + Path.DirectorySeparatorChar;
    }

    private Func<string, string, string?> CreateEnvironmentProvider(string name, Func<string, string?> setting)
    {
        Regex? allowlist = null;
        try
        {
            if (setting(name) is { Length: > 0 } pattern)
            {
                allowlist = new Regex($@"\A(?:{pattern})\z", RegexOptions.None, MatchTimeout);
            }
        }
        catch (ArgumentException e)
        {
            throw new FormatException($"{name} is no regular expression: {e.Message}", e);
        }

        return (_, key) =>
        {
            if (allowlist is not null && !allowlist.IsMatch(key))
            {
                throw new UnauthorizedAccessException($"The variable {key} is not among those that {name} allows.");
            }

            return Variable(key);
        };
    }

    private static string? ReadFile(string folder, string name)
    {
        if (name.IndexOfAny(['/', '\\']) >= 0)
        {
            return null;
        }

        var path = Path.Combine(folder, name);
        return File.Exists(path) ? TextFile.Read(path) : null;
    }

    private string? ReadProperty(string path, string key)
    {
        var text = TextFile.Read(path);
        if (!KeepsBackslashes)
        {
            return JavaProperties.Parse(text).LastOrDefault(pair => pair.Key == key).Value;
        }

        foreach (var line in text.Split(['\r', '\n'], StringSplitOptions.TrimEntries))
        {
            var startsWithKey = line is [not ('#' or '!' or '=' or ':'), ..];
            var parts = line.Split(['=', ':'], 2, StringSplitOptions.TrimEntries);
            if (startsWithKey && parts.Length == 2 && parts[0] == key)
            {
                return parts[1];
            }
        }

        return null;
    }

    private string ResolveReference(Match match)
    {
        if (!_byName.TryGetValue(match.Groups["provider"].Value, out var read))
        {
            return match.Value;
        }

        string? secret;
        try
        {
            secret = read(match.Groups["path"].Value, match.Groups["key"].Value);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            throw new FormatException($"{match.Value} cannot be read: {e.Message}", e);
        }

        return secret ?? throw new FormatException($"{match.Value} is not there.");
    }

    [GeneratedRegex(@"\$\{(?<provider>[^}:]+):((?<path>[^}]*):)?(?<key>[^}:]*)\}")]
    private static partial Regex Reference();
}
