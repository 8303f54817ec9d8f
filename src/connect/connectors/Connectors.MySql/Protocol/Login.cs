using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Text;

namespace Milena.Connectors.MySql;

/// <summary>
/// Performs the connection handshake: negotiates TLS, and authenticates with <c>mysql_native_password</c> or
/// <c>caching_sha2_password</c>.
/// </summary>
internal sealed class Login(string user, string password, Encryption encryption)
{
    private const string Native = "mysql_native_password";
    private const string Sha2 = "caching_sha2_password";

    /// <summary>
    /// CLIENT_LONG_PASSWORD, CLIENT_PROTOCOL_41, CLIENT_TRANSACTIONS, CLIENT_SECURE_CONNECTION and CLIENT_PLUGIN_AUTH.
    /// CLIENT_LOCAL_FILES is not set.
    /// </summary>
    private const int Capabilities = 0x1 | 0x200 | 0x2000 | 0x8000 | 0x80000;
    private const int TlsCapability = 0x800;
    private const byte Utf8Mb4 = 45;
    private const int NonceBytes = 20;
    private const byte ProtocolVersion = 10;

    // The first byte of a server's response.
    private const byte Ok = 0;
    private const byte MoreData = 1;
    private const byte AuthSwitch = 0xFE;

    // The messages of caching_sha2_password.
    private const byte RequestPublicKey = 2;
    private const byte FastAuthSuccess = 3;
    private const byte FullAuthRequired = 4;

    public async Task RunAsync(Packets packets, CancellationToken cancellation)
    {
        var (hasTls, nonce, plugin) = ReadGreeting(new ByteReader(await packets.ReadAsync(cancellation)));
        if (encryption.IsRequired && !hasTls)
        {
            throw new ConnectException($"The server has no TLS, which {MySqlConfig.SslMode} demands.");
        }

        var usesTls = hasTls && encryption.IsEnabled;
        var capabilities = usesTls ? Capabilities | TlsCapability : Capabilities;
        var reserved = new byte[23];
        byte[] head =
            [.. BitConverter.GetBytes(capabilities), .. BitConverter.GetBytes(Packets.MaxBytes), Utf8Mb4, .. reserved];
        if (usesTls)
        {
            await packets.SendAsync(head, cancellation);
            await packets.EncryptAsync(encryption.Options, cancellation);
        }

        var authResponse = ScramblePassword(plugin, nonce);
        byte[] handshake =
            [
                .. head,
                .. EncodeNullTerminated(user),
                (byte)authResponse.Length,
                .. authResponse,
                .. EncodeNullTerminated(plugin),
            ];
        await packets.SendAsync(handshake, cancellation);
        await CompleteAuthenticationAsync(packets, nonce, cancellation);
    }

    private static (bool HasTls, byte[] Nonce, string Plugin) ReadGreeting(ByteReader greeting)
    {
        if (greeting.ReadByte() != ProtocolVersion)
        {
            throw new InvalidDataException("The greeting is not that of MySQL or MariaDB.");
        }

        greeting.ReadNullTerminated(); // The server's version.
        greeting.ReadBytes(4); // The connection id.
        var nonceStart = greeting.ReadBytes(9)[..8];
        var hasTls = (greeting.ReadLittleEndian(2) & TlsCapability) != 0;
        greeting.ReadBytes(16); // Character set, status, more capabilities, nonce length and reserved bytes.
        var nonceEnd = greeting.ReadBytes(13)[..12];
        var plugin = greeting.ReadNullTerminated() == Sha2 ? Sha2 : Native;
        return (hasTls, [.. nonceStart.Span, .. nonceEnd.Span], plugin);
    }

    private async Task CompleteAuthenticationAsync(Packets packets, byte[] nonce, CancellationToken cancellation)
    {
        while (true)
        {
            var response = await packets.ReadAsync(cancellation);
            switch (response)
            {
                case [Ok, ..]:
                    return;
                case [AuthSwitch, ..]:
                    var request = new ByteReader(response.AsMemory(1));
                    var plugin = request.ReadNullTerminated();
                    if (plugin is not (Native or Sha2))
                    {
                        throw new ConnectException(
                            $"The user {user} logs in with {plugin}. Only {Native} and {Sha2} are supported.");
                    }

                    nonce = request.ReadBytes(NonceBytes).ToArray();
                    await packets.SendAsync(ScramblePassword(plugin, nonce), cancellation);
                    break;
                case [MoreData, FastAuthSuccess]:
                    // The server verified the password against its cache. The final result is in the next packet.
                    break;
                case [MoreData, FullAuthRequired] when packets.IsEncrypted:
                    await packets.SendAsync(EncodeNullTerminated(password), cancellation);
                    break;
                case [MoreData, FullAuthRequired]:
                    await packets.SendAsync(await EncryptPasswordAsync(packets, nonce, cancellation), cancellation);
                    break;
                default:
                    throw new InvalidDataException("The server's response to the login is unknown.");
            }
        }
    }

    private static byte[] EncodeNullTerminated(string text) => [.. Encoding.UTF8.GetBytes(text), 0];

    private static byte[] Xor(byte[] bytes, byte[] key) =>
        [.. bytes.Select((value, i) => (byte)(value ^ key[i % key.Length]))];

    [SuppressMessage("Security", "CA5350", Justification = "The protocol prescribes SHA-1 for mysql_native_password.")]
    private byte[] ScramblePassword(string plugin, byte[] nonce)
    {
        var secret = Encoding.UTF8.GetBytes(password);
        if (secret.Length == 0)
        {
            return [];
        }

        if (plugin == Native)
        {
            var sha1 = SHA1.HashData(secret);
            return Xor(sha1, SHA1.HashData([.. nonce, .. SHA1.HashData(sha1)]));
        }

        var sha256 = SHA256.HashData(secret);
        return Xor(sha256, SHA256.HashData([.. SHA256.HashData(sha256), .. nonce]));
    }

    /// <summary>Encrypts the password with the server's public key, for a connection without TLS.</summary>
    private async Task<byte[]> EncryptPasswordAsync(Packets packets, byte[] nonce, CancellationToken cancellation)
    {
        await packets.SendAsync((byte[])[RequestPublicKey], cancellation);
        using var key = RSA.Create();
        var response = await packets.ReadAsync(cancellation);
        key.ImportFromPem(Encoding.ASCII.GetString(response.AsSpan(1)));
        return key.Encrypt(Xor(EncodeNullTerminated(password), nonce), RSAEncryptionPadding.OaepSHA1);
    }
}
