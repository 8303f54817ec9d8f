using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace Milena.Wire;

/// <summary>
/// The client's messages of one SCRAM login (RFC 5802). The password is never sent, and the broker must prove that it
/// knows it.
/// </summary>
internal sealed class ScramClient(SaslOptions options)
{
    /// <summary>
    /// The most iterations that the client accepts: about a second of work. Brokers usually ask for 4,096.
    /// </summary>
    private const int MaxIterations = 2_000_000;

    private readonly HashAlgorithmName _hash = options.Mechanism == "SCRAM-SHA-256"
        ? HashAlgorithmName.SHA256
        : HashAlgorithmName.SHA512;
    private readonly string _nonce = Convert.ToBase64String(RandomNumberGenerator.GetBytes(24));
    private byte[] _serverSignature = [];

    private string Header => options.ActAs.Length == 0 ? "n,," : $"n,a={EscapeName(options.ActAs)},";

    private string FirstBare =>
        $"n={EscapeName(options.User)},r={_nonce}{(options.IsDelegationToken ? ",tokenauth=true" : "")}";

    public byte[] CreateFirstMessage() => Encoding.UTF8.GetBytes(Header + FirstBare);

    /// <param name="challenge">The broker's response to <see cref="CreateFirstMessage"/>.</param>
    /// <exception cref="IOException">The challenge is not valid.</exception>
    public byte[] CreateFinalMessage(ReadOnlySpan<byte> challenge)
    {
        var text = Encoding.UTF8.GetString(challenge);
        var salt = new byte[text.Length];
        if (text.Split(',') is not [['r', '=', .. var nonce], ['s', '=', .. var saltText], ['i', '=', .. var count], ..]
            || !nonce.StartsWith(_nonce, StringComparison.Ordinal)
            || !Convert.TryFromBase64String(saltText, salt, out var saltLength)
            || !int.TryParse(count, NumberStyles.None, CultureInfo.InvariantCulture, out var iterations)
            || iterations is 0 or > MaxIterations)
        {
            throw new IOException("The broker's part of the SCRAM authentication cannot be read.");
        }

        var length = _hash == HashAlgorithmName.SHA256 ? SHA256.HashSizeInBytes : SHA512.HashSizeInBytes;
        var saltedPassword = Rfc2898DeriveBytes.Pbkdf2(
            Encoding.UTF8.GetBytes(options.Password), salt.AsSpan(0, saltLength), iterations, _hash, length);
        var withoutProof = $"c={Convert.ToBase64String(Encoding.UTF8.GetBytes(Header))},r={nonce}";
        var authMessage = Encoding.UTF8.GetBytes($"{FirstBare},{text},{withoutProof}");
        var clientKey = ComputeHmac(saltedPassword, "Client Key"u8);
        var storedKey = CryptographicOperations.HashData(_hash, clientKey);
        var proof = ComputeHmac(storedKey, authMessage);
        for (var i = 0; i < proof.Length; i++)
        {
            proof[i] ^= clientKey[i];
        }

        var serverKey = ComputeHmac(saltedPassword, "Server Key"u8);
        _serverSignature = ComputeHmac(serverKey, authMessage);
        return Encoding.UTF8.GetBytes($"{withoutProof},p={Convert.ToBase64String(proof)}");
    }

    /// <param name="last">The broker's last message.</param>
    /// <exception cref="IOException">The broker does not know the password, so it may be an impostor.</exception>
    public void Verify(ReadOnlySpan<byte> last)
    {
        var text = Encoding.UTF8.GetString(last);
        var signature = new byte[text.Length];
        if (!text.StartsWith("v=", StringComparison.Ordinal)
            || !Convert.TryFromBase64String(text[2..].Split(',')[0], signature, out var length)
            || !CryptographicOperations.FixedTimeEquals(signature.AsSpan(0, length), _serverSignature))
        {
            throw new IOException($"The broker cannot prove that it knows the password of '{options.User}'.");
        }
    }

    private static string EscapeName(string name) =>
        name.Replace("=", "=3D", StringComparison.Ordinal).Replace(",", "=2C", StringComparison.Ordinal);

    private byte[] ComputeHmac(byte[] key, ReadOnlySpan<byte> message) =>
        CryptographicOperations.HmacData(_hash, key, message);
}
