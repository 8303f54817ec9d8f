namespace Milena.Security;

/// <summary>A principal, and the address that it asks from: access rules speak of both.</summary>
/// <param name="Host">Without the port.</param>
public sealed record Requester(Principal Principal, string Host)
{
    private const string Prefix = "From:";

    /// <summary>As a node names it to another one that it asks on its behalf. An address has no slash, whatever the name has.</summary>
    public override string ToString() => $"{Prefix}{Host}/{Principal}";

    /// <summary>Reads a principal, or what <see cref="ToString"/> gives: then with its address.</summary>
    internal static (Principal Principal, string? Host) Parse(string text) =>
        text.StartsWith(Prefix, StringComparison.Ordinal) && text.IndexOf('/') is > 0 and var slash
            ? (Principal.Parse(text[(slash + 1)..]), text[Prefix.Length..slash])
            : (Principal.Parse(text), null);
}
