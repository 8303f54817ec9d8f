using System.Text.RegularExpressions;
using Milena.Connect.Api;

namespace Milena.Connectors.Oracle;

/// <summary>
/// A URL of Oracle's Java driver: <c>jdbc:oracle:thin:user/password@address</c>, where user and password may be left
/// out.
/// </summary>
/// <param name="DataSource">The address in the format that Oracle's .NET provider expects.</param>
internal sealed partial record ThinUrl(string DataSource, string? User, string? Password)
{
    /// <param name="text">What follows <c>jdbc:oracle:</c>.</param>
    /// <exception cref="ConfigException">The URL has another form.</exception>
    public static ThinUrl Parse(string text)
    {
        if (Whole().Match(text) is not { Success: true, Groups: var parts })
        {
            throw new ConfigException(
                "The connection URL must look like jdbc:oracle:thin:@//host:1521/service or jdbc:oracle:thin:@host:1521:SID.");
        }

        var source = ToDataSource(parts["address"].Value.Trim());
        return new ThinUrl(source, FindGroup("user"), FindGroup("password"));

        string? FindGroup(string name) => parts[name].Length > 0 ? parts[name].Value : null;
    }

    /// <summary>Omits the password.</summary>
    public override string ToString() => DataSource;

    private static string ToDataSource(string address)
    {
        // The provider reads services, descriptors and aliases itself, but has no short form for a SID.
        if (WithSid().Match(address) is { Success: true, Groups: var parts })
        {
            var host = parts["host"].Value.Trim('[', ']');
            return $"(DESCRIPTION=(ADDRESS=(PROTOCOL=TCP)(HOST={host})(PORT={parts["port"]}))"
                + $"(CONNECT_DATA=(SID={parts["sid"]})))";
        }

        return address.StartsWith("//", StringComparison.Ordinal) ? address[2..] : address;
    }

    /// <summary>
    /// Matches the whole URL: driver type, optional user/password (the password may be quoted), and @address.
    /// </summary>
    [GeneratedRegex(
        """^(thin|oci|oci8):((?<user>[^/@]*)/("(?<password>[^"]*)"|(?<password>[^@]*)))?@(?<address>[^@]*[^@\s][^@]*)\z""",
        RegexOptions.ExplicitCapture | RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Whole();

    /// <summary>Matches an address of the form host:port:SID.</summary>
    [GeneratedRegex(
        @"^(//)?(?<host>[\w.-]+|\[[0-9A-Fa-f:.]+\]):(?<port>[0-9]+):(?<sid>[\w$#]+)\z", RegexOptions.ExplicitCapture)]
    private static partial Regex WithSid();
}
