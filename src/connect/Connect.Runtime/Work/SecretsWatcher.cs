using System.Security.Cryptography;
using System.Text;
using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>
/// Detects changes of the secrets that a connector's settings refer to, unless its <c>config.action.reload</c> is
/// <c>none</c>. Not thread-safe.
/// </summary>
/// <param name="resolve">Puts the secrets into settings.</param>
internal sealed class SecretsWatcher(
    Func<IReadOnlyDictionary<string, string?>, IReadOnlyDictionary<string, string?>> resolve)
{
    private readonly Dictionary<string, (long Version, string Digest)> _digests = [];

    /// <summary>
    /// Remembers the secrets with which a connector starts. Later calls with the same settings change nothing.
    /// </summary>
    public void StartWatching(ConnectorConfig connector)
    {
        if (!_digests.TryGetValue(connector.Name, out var seen) || seen.Version != connector.Version)
        {
            CheckForChange(connector);
        }
    }

    /// <returns>
    /// Whether a secret has changed since the last call. False if the settings have changed, because that restarts the
    /// connector anyway.
    /// </returns>
    public bool CheckForChange(ConnectorConfig connector)
    {
        var action = connector.Settings.GetValueOrDefault(ConnectorSettings.Reload)?.Trim();
        var reloads = !string.Equals(action, ConnectorSettings.NoReload, StringComparison.OrdinalIgnoreCase);
        var hasReferences = connector.Settings.Values.Any(
            value => value?.Contains("${", StringComparison.Ordinal) == true);
        if (!reloads || !hasReferences)
        {
            return false;
        }

        string digest;
        try
        {
            digest = ComputeDigest(resolve(connector.Settings));
        }
        catch (ConfigException)
        {
            // The secret may be in the middle of an update. A running connector already has the value that it needs.
            return false;
        }

        var hasChanged = _digests.TryGetValue(connector.Name, out var seen)
            && seen.Version == connector.Version
            && seen.Digest != digest;
        _digests[connector.Name] = (connector.Version, digest);
        return hasChanged;
    }

    private static string ComputeDigest(IReadOnlyDictionary<string, string?> settings)
    {
        var entries = settings
            .OrderBy(setting => setting.Key, StringComparer.Ordinal)
            .Select(setting => $"{setting.Key}\0{setting.Value}");
        var bytes = Encoding.UTF8.GetBytes(string.Join('\0', entries));
        return Convert.ToHexString(SHA256.HashData(bytes));
    }
}
