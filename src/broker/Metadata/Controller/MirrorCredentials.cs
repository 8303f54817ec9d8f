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

    /// <summary>The addresses of HTTP services, which may contain a login.</summary>
    private static readonly string[] UrlSettings = ["schemas.url", "connect.url", "connect.own.url"];

    /// <summary>The settings that decide whose certificate an HTTPS connection accepts.</summary>
    private static readonly string[] TrustSettings =
        ["security.protocol", "ssl.ca.location", "ssl.truststore.location", "ssl.truststore.certificates"];

    /// <summary>The settings that decide which server gets a secret, and whether others can read it.</summary>
    private static readonly string[] RecipientSettings =
    [
        "bootstrap.servers", "sasl.oauthbearer.token.endpoint.url", "sasl.mechanism", "sasl.mechanisms",
        "ssl.endpoint.identification.algorithm", .. TrustSettings,
    ];

    /// <returns>Null unless the change would send a secret that the request does not contain in a new way.</returns>
    public static string? FindExposure(MirrorSettings before, MirrorSettings after, AlterMirrorRequest request)
    {
        var givenNames = request.Settings.Select(setting => setting.Name).ToList();
        var keptSecret = SecretSettings.Except(givenNames).FirstOrDefault(name => before.Find(name) is not null);
        if (keptSecret is not null && FindChanged(RecipientSettings) is { } recipientSetting)
        {
            return DescribeExposure(recipientSetting, keptSecret);
        }

        var keptUrl = UrlSettings.Except(givenNames).FirstOrDefault(name => HasLoginOverTls(before.Find(name)));
        if (keptUrl is not null && FindChanged(TrustSettings) is { } trustSetting)
        {
            return DescribeExposure(trustSetting, keptUrl);
        }

        return null;

        string? FindChanged(string[] names) =>
            Array.Find(names, name => before.All.GetValueOrDefault(name) != after.All.GetValueOrDefault(name));
    }

    private static bool HasLoginOverTls(string? url) =>
        Uri.TryCreate(url, UriKind.Absolute, out var address) && address is { Scheme: "https", UserInfo.Length: > 0 };

    private static string DescribeExposure(string changedSetting, string keptSecret) =>
        $"A change of {changedSetting} needs the credentials again, so that only their holder decides where "
        + $"they go. Add --source-config FILE with {keptSecret}, or --unset {keptSecret}.";
}
