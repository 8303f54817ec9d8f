using System.Buffers;
using System.Runtime.CompilerServices;

namespace Milena.Sql.Formats;

/// <summary>Serializes a row as a JSON object with one field per column, or a single column as a bare value.</summary>
internal sealed class JsonFormat : RowFormat
{
    private readonly bool _isKey;
    private readonly JsonRowReader _reader;
    private readonly JsonRowWriter _writer;
    private readonly JsonPayloads? _payloads;

    /// <param name="isNeeded">As in <see cref="Only"/>; null for all columns.</param>
    /// <exception cref="SqlException">A map has keys that are not strings.</exception>
    public JsonFormat(IReadOnlyList<Column> columns, bool isWrapped, bool isKey, Func<string, bool>? isNeeded = null)
        : base(columns)
    {
        _isKey = isKey;
        IsBare = columns.Count == 1 && !isWrapped;
        _reader = new JsonRowReader(new JsonRowParser(columns, SqlJsonCodec.Read, isNeeded));
        _writer = new JsonRowWriter(
            columns,
            IsBare,
            (writer, value, valueType) => SqlJsonCodec.Write(writer, value, valueType, padsDecimals: !isKey),
            padsDecimals: _ => !isKey);
        var type = IsBare ? columns[0].Type : new StructType([.. columns.Select(column => (column.Name, column.Type))]);
        if (type is StructType { Fields.Count: > 0 } fields && JsonPayloads.IsMeantBy(fields))
        {
            _payloads = new JsonPayloads(fields, isKey);
        }

        foreach (var column in columns)
        {
            CheckMapKeysAreStrings(column.Type, "A MAP in JSON needs keys of the type STRING");
        }
    }

    public override bool IsBare { get; }

    /// <summary>Whether the columns are taken from the payload if a record has its schema beside it.</summary>
    public bool ReadsPayloads => _payloads is not null;

    public override RowFormat Only(Func<string, bool> isNeeded) => new JsonFormat(Columns, !IsBare, _isKey, isNeeded);

    public override void Write(object?[] value, IBufferWriter<byte> destination) => _writer.Write(value, destination);

    public override object?[] Read(ReadOnlySpan<byte> bytes)
    {
        if (_payloads?.TryRead(bytes) is { } payload)
        {
            return IsBare ? [payload] : payload;
        }

        return IsBare ? _reader.Parser.ParseBareValue(bytes) : _reader.Read(bytes);
    }

    /// <summary>Passes the needed values of a record to a target, without making a row.</summary>
    /// <param name="bytes">A buffer that starts with the record's value. More bytes may follow.</param>
    /// <returns>False if <see cref="Read"/> must read the record. The target may already be partly written.</returns>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool TryScan<TTarget>(ReadOnlySpan<byte> bytes, int length, ref TTarget target)
        where TTarget : struct, IJsonTarget
    {
        var mayHavePayload = ReadsPayloads && JsonWithSchema.MayMatch(bytes[..length]);
        return !IsBare && !mayHavePayload && _reader.Scanner.TryReadRecord(bytes, length, ref target);
    }
}
