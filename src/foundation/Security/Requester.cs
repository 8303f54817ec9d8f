namespace Milena.Security;

/// <summary>A principal and the address that its requests come from. Access rules check both.</summary>
/// <param name="Host">Without the port.</param>
public sealed record Requester(Principal Principal, string Host)
{
    private const string Prefix = "From:";

    /// <summary>
    /// The form that a node sends to another when it acts on this requester's behalf. The first slash ends the address, even if the name has slashes.
    /// </summary>
    public override string ToString() => $"{Prefix}{Host}/{Principal}";

    /// <summary>Parses a principal alone, or the result of <see cref="ToString"/>, which includes the address.</summary>
    internal static (Principal Principal, string? Host) Parse(string text) =>
        text.StartsWith(Prefix, StringComparison.Ordinal) && text.IndexOf('/') is > 0 and var slash
            ? (Principal.Parse(text[(slash + 1)..]), text[Prefix.Length..slash])
            : (Principal.Parse(text), null);
}
