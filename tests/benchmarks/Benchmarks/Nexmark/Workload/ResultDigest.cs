using System.Buffers.Binary;
using System.Data.Common;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace Milena.Benchmarks.Nexmark;

/// <summary>Identifies a set of rows, whatever their order. <c>FlinkDriver.java</c> computes the same.</summary>
/// <param name="Sum">
/// Adds up the first 8 bytes, big-endian, of the SHA-256 of each row's text. In that text, <c>|</c> follows each value,
/// a time is its milliseconds since 1970, and a decimal has no trailing zeros.
/// </param>
internal sealed record ResultDigest(long Rows, long Sum)
{
    public static async Task<ResultDigest> ReadAsync(DbDataReader rows)
    {
        var count = 0L;
        var sum = 0L;
        var text = new StringBuilder();
        while (await rows.ReadAsync())
        {
            text.Clear();
            for (var column = 0; column < rows.FieldCount; column++)
            {
                text.Append(TextOf(rows.GetValue(column))).Append('|');
            }

            count++;
            sum += BinaryPrimitives.ReadInt64BigEndian(SHA256.HashData(Encoding.UTF8.GetBytes(text.ToString())));
        }

        return new ResultDigest(count, sum);
    }

    public override string ToString() => $"{Rows} rows, {Sum:x16}";

    private static string? TextOf(object value) => value switch
    {
        DBNull => "null",
        DateTime time => TextOf((time - DateTime.UnixEpoch).Ticks / TimeSpan.TicksPerMillisecond),
        decimal number => number.ToString("0.############################", CultureInfo.InvariantCulture),
        _ => Convert.ToString(value, CultureInfo.InvariantCulture),
    };
}
