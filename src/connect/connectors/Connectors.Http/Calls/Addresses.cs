using Milena.Connect.Api;

namespace Milena.Connectors.Http;

/// <summary>Addresses of services, as users and records make them.</summary>
internal static class Addresses
{
    /// <exception cref="ConfigException">The text is no address of HTTP.</exception>
    public static Uri Parse(string setting, string text) => Uri.TryCreate(text.Trim(), UriKind.Absolute, out var address) && (address.Scheme == Uri.UriSchemeHttp || address.Scheme == Uri.UriSchemeHttps)
        ? address
        : throw new ConfigException($"{setting} must be an address such as https://example.org/items.");

    /// <summary>Values stand behind the host: otherwise a record, or an answer, could have requests with the user's password sent anywhere.</summary>
    /// <exception cref="ConfigException">The template has no host, or values in it.</exception>
    public static void Check(string setting, Template template)
    {
        var begin = template.Text.IndexOf("${", StringComparison.Ordinal);
        var known = begin < 0 ? template.Text : template.Text[..begin];
        if (begin >= 0 && known.Split('/', '?') is not [_, "", { Length: > 0 }, _, ..])
        {
            throw new ConfigException($"{setting} must have its host before the first value, as in https://example.org/${{key}}.");
        }

        Parse(setting, known);
    }

    /// <summary>Whether a service may get what is meant for another: the same one, also by its encrypted port.</summary>
    public static bool AreOneService(Uri known, Uri other) => known.Host == other.Host
        && ((known.Scheme == other.Scheme && known.Port == other.Port) || (known.Scheme == Uri.UriSchemeHttp && other.Scheme == Uri.UriSchemeHttps && known.IsDefaultPort && other.IsDefaultPort));

    /// <summary>A value of one or two dots would lead to another place, and no encoding keeps it from that.</summary>
    /// <exception cref="DataException">There is one.</exception>
    public static void CheckSteps(string address)
    {
        if (address.Split('?')[0].Split('/').Any(step => step is "." or ".."))
        {
            throw new DataException("A value of dots alone cannot stand in an address.");
        }
    }
}
