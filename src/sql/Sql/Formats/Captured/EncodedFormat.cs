using System.Buffers;

namespace Milena.Sql.Formats;

/// <summary>Applies <see cref="Encodings"/> to the numbers and bytes that another format reads and writes.</summary>
internal sealed class EncodedFormat : RowFormat
{
    private static readonly ReadRules Rules = new(IsKey: false);

    private readonly RowFormat _stored;
    private readonly Action<object>? _checkUnits;
    private readonly Func<object, object?> _decode;
    private readonly Func<object, object?> _encode;

    /// <param name="createFormat">Creates the other format, for the columns with the types that are stored.</param>
    public EncodedFormat(
        IReadOnlyList<Column> columns,
        IReadOnlyDictionary<string, string> encodings,
        Func<IReadOnlyList<Column>, RowFormat> createFormat)
        : base(columns)
    {
        var logicalColumns = Encodings.ReplaceLeafTypes(columns, FindLogicalType);
        _stored = createFormat(Encodings.ReplaceLeafTypes(logicalColumns, leaf => GetStoredType(leaf.Type)));
        _checkUnits = TimestampCheck.Create(logicalColumns);
        _decode = Conversion.Find(ToStruct(logicalColumns), ToStruct(columns), Rules);
        _encode = Conversion.Find(ToStruct(columns), ToStruct(logicalColumns), Rules);

        SqlType FindLogicalType(Column leaf) =>
            encodings.TryGetValue(leaf.Name, out var encoding)
                ? Encodings.FindLogicalType(encoding, leaf.Type)!
                : leaf.Type;
    }

    public override bool IsBare => _stored.IsBare;

    public override void Write(object?[] value, IBufferWriter<byte> destination) =>
        _stored.Write((object?[])_encode(value)!, destination);

    public override object?[] Read(ReadOnlySpan<byte> bytes)
    {
        var stored = _stored.Read(bytes);
        _checkUnits?.Invoke(stored);
        return (object?[])_decode(stored)!;
    }

    private static SqlType GetStoredType(SqlType type) => type switch
    {
        TimeCount count => count.Stored,
        UnscaledDecimal => SqlType.Bytes,
        _ => type,
    };

    private static StructType ToStruct(IReadOnlyList<Column> columns) =>
        new([.. columns.Select(column => (column.Name, column.Type))]);
}
