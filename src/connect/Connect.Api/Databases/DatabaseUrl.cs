using System.Globalization;

namespace Milena.Connect.Api.Databases;

/// <summary>The part of a JDBC URL that says where the database is.</summary>
/// <param name="Address">
/// The text between <c>jdbc:scheme:</c> and the question mark, such as <c>//host:3050/shop</c>.
/// </param>
public sealed record DatabaseUrl(string Address)
{
    /// <summary>Reads an address of the form <c>//host:port/database</c>.</summary>
    /// <returns>The port is null if the address has none.</returns>
    /// <exception cref="ConfigException">The address has another form.</exception>
    public (string Host, int? Port, string Database) ToServer()
    {
        if (!Address.StartsWith("//", StringComparison.Ordinal)
            || Address[2..].Split('/', 2) is not [{ Length: > 0 } server, { Length: > 0 } database]
            || server.Contains('@', StringComparison.Ordinal))
        {
            throw new ConfigException("The connection URL must end in //host:port/database.");
        }

        var host = server;
        int? port = null;

        // The colons of an IPv6 address in brackets do not introduce a port.
        var colon = server.LastIndexOf(':');
        if (colon >= 0 && !server.EndsWith(']'))
        {
            host = server[..colon];
            port = ParsePort(server[(colon + 1)..]);
        }

        return (host.Trim('[', ']'), port, Uri.UnescapeDataString(database));
    }

    /// <summary>Omits the address, because it may contain a password.</summary>
    public override string ToString() => nameof(DatabaseUrl);

    private static int ParsePort(string text)
    {
        if (!ushort.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var port) || port == 0)
        {
            throw new ConfigException($"'{text}' in the connection URL is no port.");
        }

        return port;
    }
}
