using System.Text;
using Milena.Model;

namespace Milena.Compatibility.Tests.Differential.Workloads;

/// <summary>
/// A written or read record. It stores the value's length and CRC instead of the value, to keep failure messages short.
/// </summary>
public sealed record StoredRecord(int Partition, long Offset, string Key, int Length, uint Crc)
{
    public static StoredRecord Of(int partition, long offset, string key, string value) =>
        new(partition, offset, key, value.Length, CrcOf(value));

    public static uint CrcOf(string value) => Crc32C.Compute(Encoding.UTF8.GetBytes(value));

    /// <summary>Groups by partition, and keeps the order within each.</summary>
    public static List<StoredRecord> ByPartition(IEnumerable<StoredRecord> records) =>
        [.. records.OrderBy(record => record.Partition)];
}
