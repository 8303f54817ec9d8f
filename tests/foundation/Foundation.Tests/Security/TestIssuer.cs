using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using Milena.Security.Tokens;

namespace Milena.Foundation.Tests.Security;

/// <summary>Signs any claims, without the library that verifies them.</summary>
internal static class TestIssuer
{
    private static readonly ECDsa Key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
    private static readonly ECPoint Point = Key.ExportParameters(includePrivateParameters: false).Q;

    public static SignedTokens CreateValidator(TokenRules rules)
    {
        var x = Base64Url.EncodeToString(Point.X);
        var y = Base64Url.EncodeToString(Point.Y);
        var keys = new JsonWebKeys(
            _ => Task.FromResult($$"""{"keys":[{"kty":"EC","crv":"P-256","x":"{{x}}","y":"{{y}}"}]}"""),
            failure => throw failure,
            TimeSpan.FromHours(1),
            TimeSpan.Zero,
            TimeProvider.System);
        return new SignedTokens(keys, rules, TimeProvider.System);
    }

    public static string Sign(string claims) => Sign(Encoding.UTF8.GetBytes(claims));

    public static string Sign(byte[] claims)
    {
        var signed = $"{Base64Url.EncodeToString("""{"alg":"ES256"}"""u8)}.{Base64Url.EncodeToString(claims)}";
        lock (Key)
        {
            var signature = Key.SignData(Encoding.ASCII.GetBytes(signed), HashAlgorithmName.SHA256);
            return $"{signed}.{Base64Url.EncodeToString(signature)}";
        }
    }
}
