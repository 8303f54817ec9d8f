using System.Buffers.Binary;
using System.Security.Cryptography;
using Milena.Client;

namespace Milena.Operations.Backup;

/// <summary>Identifies a saved record, so that a later run can tell whether its offset was used again.</summary>
/// <param name="LeaderEpoch">-1 if the record has none.</param>
/// <param name="Sha256">The hash of its timestamp, key and value.</param>
internal sealed record RecordFingerprint(long Offset, int LeaderEpoch, string Sha256)
{
    public static RecordFingerprint Create(ConsumedRecord<byte[], byte[]> record)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        AppendNumber(hash, record.Timestamp.ToUnixTimeMilliseconds());
        AppendBytes(hash, record.Key);
        AppendBytes(hash, record.Value);
        var sha256 = Convert.ToHexStringLower(hash.GetCurrentHash());
        return new RecordFingerprint(record.Offset, record.LeaderEpoch, sha256);
    }

    private static void AppendBytes(IncrementalHash hash, byte[]? bytes)
    {
        AppendNumber(hash, bytes?.Length ?? -1);
        hash.AppendData(bytes ?? []);
    }

    private static void AppendNumber(IncrementalHash hash, long number)
    {
        Span<byte> bytes = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(bytes, number);
        hash.AppendData(bytes);
    }
}
