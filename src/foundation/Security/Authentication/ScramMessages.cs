using System.Diagnostics.CodeAnalysis;
using System.Text;

namespace Milena.Security.Authentication;

/// <summary>The first message of a SCRAM client: <c>n,[a=name to act as],n=name,r=nonce[,extensions]</c>.</summary>
/// <param name="Header">The GS2 header: everything before the user name, exactly as received.</param>
/// <param name="Bare">Everything after the header, exactly as received.</param>
internal sealed record ClientFirst(string Header, string Bare, string ActAs, string User, string Nonce)
{
    /// <summary>
    /// Whether the client logs in with a delegation token. <see cref="User"/> is then the token's id.
    /// </summary>
    public bool IsOfToken { get; private init; }

    /// <param name="user">
    /// The user, if the protocol has named it already; the name in the message is then ignored.
    /// </param>
    public static bool TryRead(
        ReadOnlySpan<byte> message, [NotNullWhen(true)] out ClientFirst? first, out string problem, string? user = null)
    {
        first = null;
        problem = "the first message of SCRAM has a name and a nonce, as in n,,n=alice,r=abc";
        if (!ScramText.TryDecode(message, out var text) || text.Split(',', 3) is not [var binding, var actAs, var bare])
        {
            return false;
        }

        if (binding.StartsWith("p=", StringComparison.Ordinal))
        {
            problem = "channel binding is not supported";
            return false;
        }

        if (binding is not ("n" or "y") || bare.Split(',') is not [var name, var nonce, .. var extensions])
        {
            return false;
        }

        if (!ScramText.TryReadName(actAs, "a=", out var actAsName) && actAs.Length > 0)
        {
            return false;
        }

        if (user is null && !ScramText.TryReadName(name, "n=", out user))
        {
            return false;
        }

        var hasNonce = nonce.StartsWith("r=", StringComparison.Ordinal) && nonce.Length > 2;
        if (!hasNonce || !extensions.All(IsAcceptedExtension))
        {
            return false;
        }

        first = new ClientFirst($"{binding},{actAs},", bare, actAsName ?? "", user, nonce[2..])
        {
            IsOfToken = extensions.Contains("tokenauth=true"),
        };
        return true;
    }

    /// <summary>The attribute m marks a mandatory extension. None is supported, so such a message is refused.</summary>
    private static bool IsAcceptedExtension(string extension) =>
        extension is [not 'm', '=', ..] or "tokenauth=true" or "tokenauth=false";
}

/// <summary>The second message: <c>c=header in Base64,r=nonce[,extensions],p=proof in Base64</c>.</summary>
internal sealed record ClientFinal(string Binding, string Nonce, string WithoutProof, byte[] Proof)
{
    private const string ProofPrefix = ",p=";

    public static bool TryRead(ReadOnlySpan<byte> message, [NotNullWhen(true)] out ClientFinal? last)
    {
        last = null;
        if (!ScramText.TryDecode(message, out var text))
        {
            return false;
        }

        var end = text.LastIndexOf(ProofPrefix, StringComparison.Ordinal);
        if (end <= 0 || text[..end].Split(',') is not [var binding, var nonce, ..])
        {
            return false;
        }

        if (!binding.StartsWith("c=", StringComparison.Ordinal) || !nonce.StartsWith("r=", StringComparison.Ordinal))
        {
            return false;
        }

        var proof = new byte[text.Length];
        if (!Convert.TryFromBase64String(text[(end + ProofPrefix.Length)..], proof, out var length))
        {
            return false;
        }

        last = new ClientFinal(binding[2..], nonce[2..], text[..end], proof[..length]);
        return true;
    }
}

internal static class ScramText
{
    private static readonly UTF8Encoding StrictUtf8 =
        new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    public static bool TryDecode(ReadOnlySpan<byte> message, out string text)
    {
        text = "";
        if (message.Length > LoginLimits.MessageBytes)
        {
            return false;
        }

        try
        {
            text = StrictUtf8.GetString(message);
            return !text.Contains('\0');
        }
        catch (DecoderFallbackException)
        {
            return false;
        }
    }

    /// <summary>Reads a name, in which <c>=2C</c> is a comma and <c>=3D</c> an equals sign.</summary>
    public static bool TryReadName(string field, string prefix, [NotNullWhen(true)] out string? name)
    {
        name = null;
        if (!field.StartsWith(prefix, StringComparison.Ordinal) || field.Length == prefix.Length)
        {
            return false;
        }

        var value = field[prefix.Length..].Replace("=2C", ",", StringComparison.Ordinal);
        if (value.Replace("=3D", "", StringComparison.Ordinal).Contains('='))
        {
            return false;
        }

        name = value.Replace("=3D", "=", StringComparison.Ordinal);
        return true;
    }
}
