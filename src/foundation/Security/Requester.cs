namespace Milena.Security;

/// <summary>A principal and the address that its requests come from. Access rules check both.</summary>
/// <param name="Host">Without the port.</param>
public sealed record Requester(Principal Principal, string Host)
{
    private const string Prefix = "From:";
    private const string GroupsPrefix = "In:";

    /// <summary>
    /// The form that a node sends to another when it acts on this requester's behalf. The first slash ends the address,
    /// even if the name has slashes.
    /// </summary>
    public override string ToString()
    {
        if (Principal.Groups.Count == 0)
        {
            return $"{Prefix}{Host}/{Principal}";
        }

        var groups = string.Join(',', Principal.Groups.Select(Uri.EscapeDataString));
        return $"{GroupsPrefix}{groups}/{Prefix}{Host}/{Principal}";
    }

    /// <summary>Reads the result of <see cref="ToString"/>, as a service stores it with a user's work.</summary>
    public static Requester FromText(string text)
    {
        var (principal, host) = Parse(text);
        return new Requester(principal, host ?? "");
    }

    /// <summary>
    /// Parses a principal alone, or the result of <see cref="ToString"/>, which includes the address and the groups.
    /// </summary>
    internal static (Principal Principal, string? Host) Parse(string text)
    {
        if (text.StartsWith(GroupsPrefix, StringComparison.Ordinal)
            && text[GroupsPrefix.Length..].Split('/', 2) is [var groups, var rest])
        {
            var (principal, host) = ParseWithoutGroups(rest);
            if (host is not null)
            {
                return (principal.In(groups.Split(',').Select(Uri.UnescapeDataString)), host);
            }
        }

        return ParseWithoutGroups(text);
    }

    private static (Principal Principal, string? Host) ParseWithoutGroups(string text)
    {
        if (text.StartsWith(Prefix, StringComparison.Ordinal)
            && text[Prefix.Length..].Split('/', 2) is [var host, var principal])
        {
            return (Principal.Parse(principal), host);
        }

        return (Principal.Parse(text), null);
    }
}
