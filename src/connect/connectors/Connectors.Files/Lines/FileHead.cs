using System.Security.Cryptography;
using System.Text;
using Microsoft.Win32.SafeHandles;
using Milena.Platform.Text;

namespace Milena.Connectors.Files;

/// <summary>The first bytes of a growing file. They distinguish it from a later file of the same name.</summary>
internal sealed class FileHead
{
    private const int MaxBytes = 4096;

    private readonly byte[] _bytes;
    private string? _fullFingerprint;

    private FileHead(byte[] bytes) => _bytes = bytes;

    /// <summary>Whether a byte order mark or a zero in the first character shows UTF-16 or UTF-32.</summary>
    public bool IsWide =>
        Encodings.FindMarked(_bytes) is UnicodeEncoding or UTF32Encoding || _bytes is [not 0, 0, ..] or [0, not 0, ..];

    public static FileHead Read(SafeFileHandle file)
    {
        var bytes = new byte[MaxBytes];
        var count = RandomAccess.Read(file, bytes, 0);
        return new FileHead(bytes[..count]);
    }

    /// <summary>A fingerprint of these bytes, up to a position in the file.</summary>
    public string GetFingerprintBefore(long position)
    {
        if (position < _bytes.Length)
        {
            return ComputeFingerprint(_bytes.AsSpan(0, (int)position));
        }

        _fullFingerprint ??= ComputeFingerprint(_bytes);
        return _fullFingerprint;
    }

    private static string ComputeFingerprint(ReadOnlySpan<byte> bytes) =>
        Convert.ToHexStringLower(SHA256.HashData(bytes).AsSpan(0, 8));
}
