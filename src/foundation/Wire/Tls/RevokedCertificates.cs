using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Milena.Wire;

/// <summary>The revocation lists in a PEM trust store.</summary>
/// <param name="HasDamagedList">Whether the store has another list, which cannot be read.</param>
internal sealed record RevokedCertificates(IReadOnlyList<RevocationList> Lists, bool HasDamagedList)
{
    private const string Label = "X509 CRL";

    public static RevokedCertificates None { get; } = new([], HasDamagedList: false);

    public static RevokedCertificates Read(ReadOnlySpan<char> pem)
    {
        var lists = new List<RevocationList>();
        var begunLists = pem.Count($"-----BEGIN {Label}-----");
        while (PemEncoding.TryFind(pem, out var block))
        {
            if (pem[block.Label] is Label
                && RevocationList.TryRead(Convert.FromBase64String(pem[block.Base64Data].ToString())) is { } list)
            {
                lists.Add(list);
            }

            pem = pem[block.Location.End..];
        }

        return new RevokedCertificates(lists, HasDamagedList: lists.Count < begunLists);
    }

    /// <returns>The peer's certificate or one of its issuers; null if none is revoked.</returns>
    public X509Certificate2? FindIn(X509Chain chain) => chain.ChainElements
        .Select(element => element.Certificate)
        .FirstOrDefault(certificate => Lists.Any(list => list.Revokes(certificate)));
}
