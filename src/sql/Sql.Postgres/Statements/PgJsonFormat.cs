using System.Buffers;
using System.Collections;
using System.Text;
using System.Text.Json;
using Milena.Sql.Formats;

namespace Milena.Sql.Postgres;

/// <summary>
/// A JSON format for the rows of a view that stores every value of the PostgreSQL dialect without loss.
/// </summary>
/// <remarks>
/// The format extends <see cref="JsonFormat"/> in three ways: numerics keep all their digits, times may have fractional
/// milliseconds, and intervals are stored as text. Fields are read by position, which is safe because the view is the
/// only writer of its topic.
/// </remarks>
internal sealed class PgJsonFormat : RowFormat
{
    private readonly bool _isKey;
    private readonly StructType _rowType;
    private readonly JsonRowWriter _writer;

    public PgJsonFormat(IReadOnlyList<Column> columns, bool isKey) : base(columns)
    {
        _isKey = isKey;
        IsBare = isKey && columns.Count == 1;
        _rowType = new StructType([.. columns.Select(column => (column.Name, column.Type))]);
        _writer = new JsonRowWriter(columns, IsBare, Write, padsDecimals: type => !isKey && type != PgTypes.Numeric);
    }

    public override bool IsBare { get; }

    public override void Write(object?[] value, IBufferWriter<byte> destination) => _writer.Write(value, destination);

    public override object?[] Read(ReadOnlySpan<byte> bytes)
    {
        try
        {
            var reader = new Utf8JsonReader(bytes);
            reader.Read();
            return IsBare ? [Read(ref reader, Columns[0].Type)] : ReadFields(ref reader, _rowType);
        }
        catch (Exception e) when (e is InvalidOperationException or SqlException { State: not SqlError.OutOfMemory })
        {
            throw new FormatException($"The record is no row of the view: {e.Message}", e);
        }
    }

    public static object? Read(ref Utf8JsonReader reader, SqlType type)
    {
        switch (reader.TokenType)
        {
            case JsonTokenType.Null:
                return null;
            case JsonTokenType.StartObject when type is StructType structType:
                return ReadFields(ref reader, structType);
            case JsonTokenType.StartArray when PgTypes.ItemOf(type) is { } itemType:
                var items = new List<object?>();
                while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
                {
                    items.Add(Read(ref reader, itemType));
                }

                return items;
            case JsonTokenType.Number when type == PgTypes.Numeric:
                return Decimals.Parse(Encoding.UTF8.GetString(reader.ValueSpan));
            case JsonTokenType.Number when (type == SqlType.Time || PgTypes.IsTimestamp(type))
                && !reader.TryGetInt64(out _):
                return new PreciseTime((long)(reader.GetDecimal() * 1000));
            case JsonTokenType.String when type == PgTypes.Interval:
                return Interval.Parse(reader.GetString()!);
            default:
                return SqlJsonCodec.Read(ref reader, PostgresViews.RecordTypeOf(type));
        }
    }

    private static object?[] ReadFields(ref Utf8JsonReader reader, StructType type)
    {
        var fields = new object?[type.Fields.Count];
        for (var i = 0; i < fields.Length; i++)
        {
            var (name, fieldType) = type.Fields[i];
            if (!TryMoveToValue(ref reader, name))
            {
                throw new FormatException($"The record is no row of the view: it lacks {name}.");
            }

            fields[i] = Read(ref reader, fieldType);
        }

        reader.Read();
        return fields;
    }

    /// <returns>False unless the next property has this name.</returns>
    private static bool TryMoveToValue(ref Utf8JsonReader reader, string name)
    {
        if (!reader.Read() || reader.TokenType != JsonTokenType.PropertyName || !reader.ValueTextEquals(name))
        {
            return false;
        }

        return reader.Read();
    }

    private void Write(Utf8JsonWriter writer, object? value, SqlType type)
    {
        switch (value)
        {
            case PreciseTime time:
                writer.WriteNumberValue(time.Micros / 1000m);
                break;
            case Interval:
                writer.WriteStringValue(value.ToString());
                break;
            case decimal or WideDecimal when type == PgTypes.Numeric:
                writer.WriteRawValue(Decimals.Format(value, 0), skipInputValidation: true);
                break;
            case object?[] fields when type is StructType structType:
                writer.WriteStartObject();
                for (var i = 0; i < structType.Fields.Count; i++)
                {
                    writer.WritePropertyName(structType.Fields[i].Name);
                    Write(writer, fields[i], structType.Fields[i].Type);
                }

                writer.WriteEndObject();
                break;
            case IList items when PgTypes.ItemOf(type) is { } itemType:
                writer.WriteStartArray();
                foreach (var element in items)
                {
                    Write(writer, element, itemType);
                }

                writer.WriteEndArray();
                break;
            default:
                SqlJsonCodec.Write(writer, value, type, padsDecimals: !_isKey);
                break;
        }
    }
}
