using System.Buffers;
using Milena.Sql.Execution;
using Milena.Sql.Formats;

namespace Milena.Sql.Views;

/// <summary>
/// Gives equal bytes to the keys of a table that decode alike, such as JSON with other spaces, or Avro with another
/// schema id. Views and pull queries both compare these bytes. Not thread-safe.
/// </summary>
/// <remarks>The bytes are the key in JSON, as a view would write it. The state of views holds them.</remarks>
internal sealed class TableKeys
{
    /// <summary>Precedes a key that is compared by its own bytes. No JSON begins with it.</summary>
    private const byte RawPrefix = 0xFF;

    private readonly RowFormat _format;
    private readonly KeyFormat _normalFormat;
    private readonly ArrayBufferWriter<byte> _buffer = new();

    /// <param name="table">With exact types, because rounding could make different keys equal.</param>
    private TableKeys(Source table)
    {
        _format = table.CreateKeyFormat();
        _normalFormat = new KeyFormat(
            table.Exact?.Dialect.CreateFormat(table.Keys, isKey: true)
                ?? new JsonFormat(table.Keys, isWrapped: false, isKey: true));
    }

    /// <returns>A function that returns its argument if that is normal already.</returns>
    public static Func<byte[], byte[]> CreateNormalizer(Source table) =>
        HasSeveralEncodings(table) ? new TableKeys(table.WithExactTypes()).Normalize : key => key;

    /// <summary>Equal for two tables on a topic if the same keys count as equal in both.</summary>
    public static string DescribeEquality(Source table)
    {
        if (!HasSeveralEncodings(table))
        {
            return "bytes";
        }

        var columns = (table.Exact?.Keys ?? table.Keys).Select(column => $"`{column.Name}` {column.Type}");
        return $"{table.KeyFormat} {table.KeyDelimiter} {string.Join(' ', columns)}";
    }

    public static bool AreEqual(Source table, byte[] first, byte[] second)
    {
        var normalize = CreateNormalizer(table);
        return normalize(first).AsSpan().SequenceEqual(normalize(second));
    }

    private static bool HasSeveralEncodings(Source table) =>
        table is { IsTable: true, Keys.Count: > 0, KeyFormat: not "KAFKA", Window: null, HasExclusiveTopic: false };

    private byte[] Normalize(byte[] key)
    {
        if (!TryWriteNormalKey(key))
        {
            return [RawPrefix, .. key];
        }

        return _buffer.WrittenSpan.SequenceEqual(key) ? key : _buffer.WrittenSpan.ToArray();
    }

    private bool TryWriteNormalKey(byte[] key)
    {
        try
        {
            // A misspelled column is null in every key, and must not merge all rows.
            var values = _format.Read(key);
            if (Array.Exists(values, value => value is null))
            {
                return false;
            }

            _buffer.ResetWrittenCount();
            _normalFormat.Write(new SqlKey(values), _buffer);
            return true;
        }
        catch (Exception e) when (!FailureClassifier.MayRecordBeValid(e))
        {
            // The step that reads the rows reports the record.
            return false;
        }
    }
}
