using System.Security.Cryptography;
using Milena.Model;
using Milena.Support;

namespace Milena.Faults.Checking;

/// <summary>Reads a partition's segment files as they lie on a stopped node's disk.</summary>
public static class ReplicaReader
{
    /// <param name="folder">The partition's folder.</param>
    /// <param name="others">
    /// Replicas of the same partition. Where the bytes are equal the records are kept once: a campaign at full load has
    /// tens of millions.
    /// </param>
    /// <exception cref="InvalidDataException">A file holds something that is no record batch.</exception>
    public static ReplicaLog Read(int node, string folder, IReadOnlyList<ReplicaLog> others)
    {
        // File names are fixed-width base offsets, so ordinal order is log order.
        var files = Directory.GetFiles(folder, "*.log").Order(StringComparer.Ordinal).ToList();
        var digest = ComputeDigest(files);
        return new(node, others.FirstOrDefault(other => other.Digest == digest)?.Records ?? ReadRecords(files), digest);
    }

    private static string ComputeDigest(List<string> files)
    {
        using var digest = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        foreach (var file in files)
        {
            digest.AppendData(SegmentFile.ReadWithoutPadding(file));
        }

        return Convert.ToHexString(digest.GetHashAndReset())[..16];
    }

    private static List<Placed> ReadRecords(List<string> files)
    {
        var records = new List<Placed>();
        foreach (var file in files)
        {
            var rest = ReadBatches(SegmentFile.ReadWithoutPadding(file), records);
            if (rest > 0)
            {
                throw new InvalidDataException($"{file}: its last {rest} bytes are no record batch.");
            }
        }

        return records;
    }

    /// <summary>Adds the records of consecutive batches to a list.</summary>
    /// <returns>The number of trailing bytes that don't form a complete batch.</returns>
    internal static int ReadBatches(ReadOnlySpan<byte> bytes, List<Placed> records)
    {
        while (RecordBatchHeader.TryRead(bytes, out var header) == ErrorCode.None && header.SizeInBytes <= bytes.Length)
        {
            var reader = new RecordReader(bytes[RecordBatchHeader.Size..header.SizeInBytes]);
            while (reader.TryRead(out var record))
            {
                records.Add(new(header.BaseOffset + record.OffsetDelta, Value.From(record.Value), TimeSpan.MaxValue));
            }

            bytes = bytes[header.SizeInBytes..];
        }

        return bytes.Length;
    }
}
