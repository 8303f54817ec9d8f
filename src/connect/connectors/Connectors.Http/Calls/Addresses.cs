namespace Milena.Connectors.Http;

/// <summary>Checks the addresses of services that are built from settings and records.</summary>
internal static class Addresses
{
    /// <exception cref="ConfigException">The string is not an HTTP address.</exception>
    public static Uri Parse(string setting, string text)
    {
        if (!Uri.TryCreate(text.Trim(), UriKind.Absolute, out var address) || address.Scheme is not ("http" or "https"))
        {
            throw new ConfigException($"{setting} must be an address such as https://example.org/items.");
        }

        return address;
    }

    /// <summary>
    /// Checks that placeholders come only after the host. Otherwise a record or a response could send requests with the
    /// user's password anywhere.
    /// </summary>
    /// <exception cref="ConfigException">The template has no host, or a placeholder in its host.</exception>
    public static void CheckTemplate(string setting, Template template)
    {
        var firstPlaceholder = template.Text.IndexOf("${", StringComparison.Ordinal);
        var fixedPrefix = firstPlaceholder < 0 ? template.Text : template.Text[..firstPlaceholder];
        // "https://host/" splits into the scheme, an empty part, the host and the start of the path.
        var hasCompleteHost = fixedPrefix.Split('/', '?') is [_, "", { Length: > 0 }, _, ..];
        if (firstPlaceholder >= 0 && !hasCompleteHost)
        {
            throw new ConfigException(
                $"{setting} must have its host before the first value, as in https://example.org/${{key}}.");
        }

        Parse(setting, fixedPrefix);
    }

    /// <summary>
    /// Whether two addresses belong to the same service, and so may receive the same secrets. An upgrade from HTTP to
    /// HTTPS on the default ports counts as the same service.
    /// </summary>
    public static bool AreSameService(Uri known, Uri other)
    {
        if (known.Host != other.Host)
        {
            return false;
        }

        if (known.Scheme == other.Scheme)
        {
            return known.Port == other.Port;
        }

        var isUpgrade = known.Scheme == Uri.UriSchemeHttp && other.Scheme == Uri.UriSchemeHttps;
        return isUpgrade && known.IsDefaultPort && other.IsDefaultPort;
    }

    /// <summary>
    /// Rejects the path segments "." and "..". They would resolve to a different path, even if they were escaped.
    /// </summary>
    /// <exception cref="DataException">The address has such a segment.</exception>
    public static void RejectDotSegments(string address)
    {
        var path = address.Split('?')[0];
        if (path.Split('/').Any(segment => segment is "." or ".."))
        {
            throw new DataException("A value of dots alone cannot stand in an address.");
        }
    }
}
