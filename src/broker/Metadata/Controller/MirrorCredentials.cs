using Milena.Protocol;
using Milena.Wire;

namespace Milena.Metadata.Controller;

/// <summary>
/// Keeps a mirror's stored password from users who may change the mirror. They cannot read it, so they must not be able
/// to have it sent to a server of their choice either.
/// </summary>
internal static class MirrorCredentials
{
    private static readonly string[] SecretSettings =
        ["sasl.jaas.config", "sasl.password", "sasl.oauthbearer.client.credentials.client.secret"];

    /// <summary>The settings that decide which server gets a secret, and whether others can read it.</summary>
    private static readonly string[] RecipientSettings =
    [
        "bootstrap.servers", "sasl.oauthbearer.token.endpoint.url", "security.protocol", "sasl.mechanism",
        "sasl.mechanisms", "ssl.endpoint.identification.algorithm", "ssl.ca.location", "ssl.truststore.location",
        "ssl.truststore.certificates",
    ];

    /// <returns>Null unless the change would send a secret that the request does not contain in a new way.</returns>
    public static string? FindExposure(MirrorSettings before, MirrorSettings after, AlterMirrorRequest request)
    {
        var keptSecret = SecretSettings
            .Except(request.Settings.Select(setting => setting.Name))
            .FirstOrDefault(name => before.Find(name) is not null);
        var changedSetting = Array.Find(
            RecipientSettings, name => before.All.GetValueOrDefault(name) != after.All.GetValueOrDefault(name));
        if (keptSecret is null || changedSetting is null)
        {
            return null;
        }

        return $"A change of {changedSetting} needs the credentials again, so that only their holder decides where "
            + $"they go. Add --source-config FILE with {keptSecret}, or --unset {keptSecret}.";
    }
}
