namespace Milena.Host.Configuration;

/// <summary>Where a node serves an API over HTTP.</summary>
/// <param name="IsDefault">
/// True if no setting names the address. If a default address is taken, the node runs without the API.
/// </param>
public sealed record ServiceAddress(HostPort Address, bool IsDefault)
{
    /// <summary>The value that disables an API. An empty value has the same effect.</summary>
    public const string None = "none";

    /// <param name="text">The configured value; null if the setting is absent.</param>
    /// <param name="default">The address to use if nothing is set.</param>
    /// <returns>Null if the API is disabled.</returns>
    /// <exception cref="StartupException">The text is not a valid address.</exception>
    public static ServiceAddress? Parse(string? text, string setting, HostPort @default)
    {
        if (text is null)
        {
            return new ServiceAddress(@default with { IsDefaultHost = true }, IsDefault: true);
        }

        var address = Parse(text, setting);
        return address is null ? null : new ServiceAddress(address, IsDefault: false);
    }

    /// <returns>Null if the API is disabled.</returns>
    /// <exception cref="StartupException">The text is not a valid address.</exception>
    public static HostPort? Parse(string? text, string setting)
    {
        if (string.IsNullOrWhiteSpace(text) || text.Trim().Equals(None, StringComparison.OrdinalIgnoreCase))
        {
            return null;
        }

        return HostPort.Parse(text, setting);
    }
}
