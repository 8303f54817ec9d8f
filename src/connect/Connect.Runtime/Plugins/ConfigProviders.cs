using System.Text.RegularExpressions;
using Milena.Connect.Api;
using Milena.TextFiles;

namespace Milena.Connect.Runtime;

/// <summary>
/// Puts secrets into settings: <c>${file:/etc/shop.properties:password}</c>, <c>${directory:/run/secrets:password}</c>, <c>${env:PASSWORD}</c>.
/// </summary>
/// <remarks>
/// As in Kafka, a provider works only if <c>config.providers</c> names it. Otherwise any user of the REST interface could read files of this machine.
/// </remarks>
internal sealed partial class ConfigProviders
{
    private const string Prefix = "config.providers";

    private static readonly Dictionary<string, Func<string, string, Action<string>, string?>> Kinds = new()
    {
        ["FileConfigProvider"] = ReadFile,
        ["DirectoryConfigProvider"] = (path, key, warn) =>
            path.Length > 0 && key.IndexOfAny(['/', '\\']) < 0 && key is not (".." or ".") && File.Exists(Path.Combine(path, key))
                ? ReadText(Path.Combine(path, key), null, warn)
                : null,
        ["EnvVarConfigProvider"] = (_, key, _) => Environment.GetEnvironmentVariable(key),
    };

    private readonly Dictionary<string, Func<string, string, string?>> _byName = [];

    /// <param name="warn">Receives a sentence about each file that is not in Unicode.</param>
    /// <exception cref="ConfigException">A provider's class is unknown.</exception>
    public ConfigProviders(IReadOnlyDictionary<string, string?> worker, Action<string> warn)
    {
        foreach (var name in (worker.GetValueOrDefault(Prefix) ?? "")
            .Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            var type = worker.GetValueOrDefault($"{Prefix}.{name}.class")
                ?? throw new ConfigException($"{Prefix} names {name}, and {Prefix}.{name}.class is missing.");
            var read = Kinds.GetValueOrDefault(type[(type.LastIndexOf('.') + 1)..])
                ?? throw new ConfigException($"{Prefix}.{name}.class", type, $"it must be one of {string.Join(", ", Kinds.Keys)}");
            var allowed = (worker.GetValueOrDefault($"{Prefix}.{name}.param.allowed.paths") ?? "")
                .Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries).Select(Path.GetFullPath).ToList();
            _byName[name] = (path, key) => allowed.Count == 0 || path.Length == 0 || allowed.Exists(one => IsWithin(Path.GetFullPath(path), one))
                ? read(path, key, warn)
                : throw new ConfigException($"The path {path} is not among those that {Prefix}.{name}.param.allowed.paths allows.");
        }
    }

    /// <summary>The settings with the secrets that they refer to. References to unknown providers stay as they are.</summary>
    /// <exception cref="ConfigException">A secret is missing, or cannot be read.</exception>
    public IReadOnlyDictionary<string, string?> Resolve(IReadOnlyDictionary<string, string?> settings) =>
        _byName.Count == 0
            ? settings
            : settings.ToDictionary(
                one => one.Key,
                one => one.Value is { } value && value.Contains("${", StringComparison.Ordinal) ? Reference().Replace(value, Find) : one.Value);

    private static bool IsWithin(string path, string allowed) =>
        path == allowed || path.StartsWith(allowed.TrimEnd('/') + '/', StringComparison.Ordinal);

    private static string ReadText(string path, Comments? comments, Action<string> warn) =>
        TextFile.DecodeSecrets(File.ReadAllBytes(path), comments, notice => warn($"{path}: {notice}"));

    private static string? ReadFile(string path, string key, Action<string> warn)
    {
        if (path.Length == 0)
        {
            return null;
        }

        var lines = ReadText(path, Comments.Properties, warn).Split(['\r', '\n'], StringSplitOptions.TrimEntries);
        foreach (var line in lines.Where(line => line.Length > 0 && line[0] is not ('#' or '!')))
        {
            var separator = line.IndexOfAny(['=', ':']);
            if (separator > 0 && line[..separator].TrimEnd() == key)
            {
                return line[(separator + 1)..].TrimStart();
            }
        }

        return null;
    }

    private string Find(Match match)
    {
        if (!_byName.TryGetValue(match.Groups["provider"].Value, out var read))
        {
            return match.Value;
        }

        try
        {
            return read(match.Groups["path"].Value, match.Groups["key"].Value) ?? throw new ConfigException($"{match.Value} is not there.");
        }
        catch (Exception e) when (e is not ConfigException)
        {
            throw new ConfigException($"{match.Value} cannot be read: {e.Message}", e);
        }
    }

    [GeneratedRegex(@"\$\{(?<provider>[^}:]+):((?<path>[^}]*):)?(?<key>[^}:]*)\}")]
    private static partial Regex Reference();
}
