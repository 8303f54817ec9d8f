using System.Buffers;
using Milena.Sql.Execution;
using Milena.Sql.Formats;

namespace Milena.Sql.Views;

/// <summary>Gives equal bytes to the keys of a table that decode alike, such as JSON with other spaces.</summary>
internal sealed class TableKeys(Source table, ValueCodec codec)
{
    private readonly RowFormat _format = table.CreateKeyFormat();
    private readonly ArrayBufferWriter<byte> _buffer = new();

    /// <returns>Null for a key that cannot be read.</returns>
    public byte[]? Normalize(byte[] key)
    {
        if (table.Keys.Count == 0 || table.KeyFormat == "KAFKA")
        {
            return key;
        }

        _buffer.ResetWrittenCount();
        try
        {
            foreach (var value in ReadValues(key))
            {
                codec.Write(value, _buffer, isKey: true);
            }
        }
        catch (Exception e) when (!FailureClassifier.MayRecordBeValid(e))
        {
            return null;
        }

        return _buffer.WrittenSpan.ToArray();
    }

    private object?[] ReadValues(byte[] key)
    {
        if (table.Window is not { } window)
        {
            return _format.Read(key);
        }

        var windowed = WindowedKey.Read(key, window);
        return [.. _format.Read(windowed.Key), windowed.Start, windowed.End];
    }
}
