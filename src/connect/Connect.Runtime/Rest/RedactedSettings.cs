using Microsoft.AspNetCore.Http;
using Milena.Http;
using Milena.Platform;
using Milena.Security;

namespace Milena.Connect.Runtime.Rest;

/// <summary>
/// Redacts the secrets in connector settings, unless the client has permission to change the settings.
/// </summary>
/// <remarks>
/// Clients with that permission need the real values: mirrors, <c>milena apply</c> and Kafka's tools copy and compare
/// settings.
/// </remarks>
internal sealed class RedactedSettings(HttpContext context, Worker worker)
{
    private readonly bool _showsSecrets = context.Caller()?.WouldAllow(Operation.Alter, Resource.Cluster) ?? true;

    /// <summary>Puts the stored secrets back into settings that a client has read with placeholders.</summary>
    /// <param name="old">Null for a new connector.</param>
    /// <exception cref="RejectedException">A placeholder stands for a secret that is not stored.</exception>
    public static void Restore(
        Dictionary<string, string?> settings, ConnectorConfig? old, WorkerDependencies dependencies)
    {
        foreach (var (name, placeholder) in settings.Where(setting => Redactor.IsPlaceholder(setting.Value)).ToList())
        {
            var takesSecret = new ConnectorSecrets(settings, dependencies).IsSecret(name, placeholder);
            if (old?.Settings.GetValueOrDefault(name) is { } stored)
            {
                var standsForStoredValue = takesSecret
                    || stored == placeholder
                    || new ConnectorSecrets(old.Settings, dependencies).IsSecret(name, stored);
                if (standsForStoredValue)
                {
                    settings[name] = stored;
                    continue;
                }
            }

            if (takesSecret || !AcceptsLiteralPlaceholder(name))
            {
                throw ConnectRequests.BadRequest(
                    $"{name} is '{placeholder}', which is only shown in place of a secret. Give the real value.");
            }
        }
    }

    /// <param name="connector">The connector's settings.</param>
    /// <param name="task">A task's settings. If given, they are returned instead of the connector's.</param>
    public IReadOnlyDictionary<string, string?> Redact(
        IReadOnlyDictionary<string, string?> connector, IReadOnlyDictionary<string, string?>? task = null)
    {
        var settings = task ?? connector;
        if (_showsSecrets)
        {
            return settings;
        }

        var secrets = new ConnectorSecrets(connector, worker.Dependencies);
        var secretValues = connector.Where(setting => secrets.IsSecret(setting.Key, setting.Value))
            .Select(setting => setting.Value)
            .ToHashSet();
        return settings.ToDictionary(setting => setting.Key, setting => RedactValue(setting.Key, setting.Value));

        string? RedactValue(string name, string? value)
        {
            // A connector may pass a secret to its tasks under another name.
            var isRenamedSecret = !connector.ContainsKey(name) && secretValues.Contains(value);
            return secrets.IsSecret(name, value) || isRenamedSecret ? Redactor.Hidden : value;
        }
    }

    /// <summary>
    /// Whether the placeholder text can be the setting's real value, such as the replacement text of MaskField.
    /// </summary>
    private static bool AcceptsLiteralPlaceholder(string name) =>
        name.StartsWith("transforms.", StringComparison.Ordinal)
        || name.EndsWith(".placeholder", StringComparison.Ordinal);
}
