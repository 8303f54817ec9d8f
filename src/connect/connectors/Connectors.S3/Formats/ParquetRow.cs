using System.Globalization;
using Parquet.Schema;
using Field = Parquet.Schema.Field;
using SchemaType = Milena.Connect.Api.SchemaType;

namespace Milena.Connectors.S3;

/// <summary>Takes rows apart into the columns of a Parquet file.</summary>
internal sealed class ParquetRow
{
    /// <summary>The maximum precision that query engines read.</summary>
    public const int DecimalDigits = 38;

    private readonly List<Node> _nodes;
    private readonly bool _hasMicroseconds;

    /// <param name="hasMicroseconds">
    /// Whether times and timestamps count microseconds, as Iceberg demands, and not milliseconds.
    /// </param>
    /// <exception cref="DataException">Parquet cannot represent the schema.</exception>
    public ParquetRow(Schema schema, bool hasMicroseconds = false)
    {
        _hasMicroseconds = hasMicroseconds;
        if (schema.Type != SchemaType.Struct)
        {
            throw new DataException(
                $"Parquet has columns, so it needs values with fields, and these are {schema}. The transform HoistField puts such a value into a "
                + "field. Text that holds JSON needs the JsonConverter as value.converter.");
        }

        try
        {
            _nodes = CreateFieldNodes(schema);
            Schema = new ParquetSchema(_nodes.Select(node => node.Field));
        }
        catch (ArgumentException e)
        {
            throw new DataException($"Parquet has no such fields: {e.Message}", e);
        }
    }

    public ParquetSchema Schema { get; }

    public List<ParquetColumn> Columns { get; } = [];

    /// <param name="values">The values of the fields, in the form of <see cref="RowCodec"/>.</param>
    public void Add(object?[] values)
    {
        for (var i = 0; i < _nodes.Count; i++)
        {
            Add(_nodes[i], values[i], definition: 0, repetition: 0);
        }
    }

    /// <summary>
    /// Whether a decimal is written as a string, because its scale leaves no digit before the point. Sources give such
    /// a scale to columns without limits.
    /// </summary>
    public static bool IsDecimalWrittenAsString(Schema schema)
    {
        var scale = LogicalTypes.ScaleOf(schema);
        return scale > DecimalDigits
            || (scale == DecimalDigits && schema.Parameters.GetValueOrDefault("connect.decimal.precision") != "38");
    }

    private static void Add(Node node, object? value, int definition, int repetition)
    {
        if (value is null)
        {
            AddMissing(node, definition, repetition);
            return;
        }

        if (node.Column is { } column)
        {
            column.Add(value, repetition);
            return;
        }

        // Structs, lists and maps are always optional in the file, so each adds one definition level.
        definition++;
        switch (value)
        {
            case object?[] fields when node.Field is StructField:
                for (var i = 0; i < fields.Length; i++)
                {
                    Add(node.Inner[i], fields[i], definition, repetition);
                }

                break;
            case object?[] { Length: > 0 } items:
                for (var i = 0; i < items.Length; i++)
                {
                    var itemRepetition = i == 0 ? repetition : node.Field.MaxRepetitionLevel;
                    Add(node.Inner[0], items[i], definition + 1, itemRepetition);
                }

                break;
            case KeyValuePair<object, object?>[] { Length: > 0 } entries:
                for (var i = 0; i < entries.Length; i++)
                {
                    var entryRepetition = i == 0 ? repetition : node.Field.MaxRepetitionLevel;
                    Add(node.Inner[0], entries[i].Key, definition + 1, entryRepetition);
                    Add(node.Inner[1], entries[i].Value, definition + 1, entryRepetition);
                }

                break;
            default:
                AddMissing(node, definition, repetition);
                break;
        }
    }

    private static void AddMissing(Node node, int definition, int repetition)
    {
        node.Column?.AddMissing(definition, repetition);
        foreach (var inner in node.Inner)
        {
            AddMissing(inner, definition, repetition);
        }
    }

    private List<Node> CreateFieldNodes(Schema schema)
    {
        if (schema.Fields.Count == 0)
        {
            throw new DataException($"Parquet has no place for a struct without fields: {schema}.");
        }

        return [.. schema.Fields.Select(field => CreateNode(field.Name, field.Schema, field.Schema.IsOptional))];
    }

    private Node CreateNode(string name, Schema schema, bool isOptional)
    {
        switch (schema.Type)
        {
            case SchemaType.Struct:
                var fields = CreateFieldNodes(schema);
                return new Node(new StructField(name, [.. fields.Select(field => field.Field)]), null, fields);
            case SchemaType.Array:
                var item = CreateNode("element", schema.ValueSchema!, schema.ValueSchema!.IsOptional);
                return new Node(new ListField(name, item.Field), null, [item]);
            case SchemaType.Map:
                var key = CreateNode("key", schema.KeySchema!, isOptional: false);
                var value = CreateNode("value", schema.ValueSchema!, schema.ValueSchema!.IsOptional);
                return new Node(new MapField(name, key.Field, value.Field), null, [key, value]);
        }

        var column = CreateColumn(name, schema, isOptional);
        Columns.Add(column);
        return new Node(column.Field, column, []);
    }

    private ParquetColumn CreateColumn(string name, Schema schema, bool isOptional) => (schema.Name, schema.Type) switch
    {
        (LogicalTypes.Date, SchemaType.Int32) =>
            new ParquetColumn<DateOnly>(new DataField(name, typeof(DateOnly), isOptional), value => (DateOnly)value),
        (LogicalTypes.Time, SchemaType.Int32) => CreateTimeColumn(name, isOptional),
        (LogicalTypes.Timestamp, SchemaType.Int64) => CreateTimestampColumn(name, isOptional),
        (LogicalTypes.Decimal, SchemaType.Bytes) when IsDecimalWrittenAsString(schema) =>
            new ParquetColumn<ReadOnlyMemory<char>>(
                new DataField(name, typeof(string), isOptional),
                value => ((BigDecimal)value).ToString().TrimEnd('0').TrimEnd('.').AsMemory()),
        (LogicalTypes.Decimal, SchemaType.Bytes) => CreateDecimalColumn(name, LogicalTypes.ScaleOf(schema), isOptional),
        (_, SchemaType.Boolean) =>
            new ParquetColumn<bool>(new DataField(name, typeof(bool), isOptional), value => (bool)value),
        (_, SchemaType.Int8 or SchemaType.Int16 or SchemaType.Int32) =>
            new ParquetColumn<int>(
                new DataField(name, typeof(int), isOptional),
                value => Convert.ToInt32(value, CultureInfo.InvariantCulture)),
        (_, SchemaType.Int64) =>
            new ParquetColumn<long>(new DataField(name, typeof(long), isOptional), value => (long)value),
        (_, SchemaType.Float32) =>
            new ParquetColumn<float>(new DataField(name, typeof(float), isOptional), value => (float)value),
        (_, SchemaType.Float64) =>
            new ParquetColumn<double>(new DataField(name, typeof(double), isOptional), value => (double)value),
        (_, SchemaType.String) =>
            new ParquetColumn<ReadOnlyMemory<char>>(
                new DataField(name, typeof(string), isOptional), value => ((string)value).AsMemory()),
        _ => new ParquetColumn<ReadOnlyMemory<byte>>(
            new DataField(name, typeof(byte[]), isOptional, isArray: false), value => (byte[])value),
    };

    private ParquetColumn CreateTimeColumn(string name, bool isOptional)
    {
        if (_hasMicroseconds)
        {
            return new ParquetColumn<long>(new TimeDataField(name, TimeUnitPrecision.Micros, isOptional), ToMicros);
        }

        return new ParquetColumn<int>(new TimeDataField(name, TimeUnitPrecision.Millis, isOptional), ToMillis);

        static long ToMicros(object time) =>
            time is int ms ? ms * 1000L : ((TimeOnly)time).Ticks / TimeSpan.TicksPerMicrosecond;

        static int ToMillis(object time) =>
            time is int ms ? ms : (int)(((TimeOnly)time).Ticks / TimeSpan.TicksPerMillisecond);
    }

    private ParquetColumn<DateTime> CreateTimestampColumn(string name, bool isOptional)
    {
        var format = _hasMicroseconds ? DateTimeFormat.DateAndTimeMicros : DateTimeFormat.DateAndTime;
        return new(new DateTimeDataField(name, format, isNullable: isOptional), value => (DateTime)value);
    }

    private static ParquetColumn<Parquet.Data.BigDecimal> CreateDecimalColumn(string name, int scale, bool isOptional)
    {
        if (scale is < 0 or > DecimalDigits)
        {
            throw new DataException(
                $"Parquet has decimals with up to {DecimalDigits} digits, "
                + $"and the field '{name}' has {scale.ToString(CultureInfo.InvariantCulture)} behind the point.");
        }

        return new(
            new BigDecimalDataField(name, DecimalDigits, scale, isOptional),
            value => new Parquet.Data.BigDecimal(((BigDecimal)value).WithScale(scale).Unscaled, DecimalDigits, scale));
    }

    /// <param name="Column">Null for nested values.</param>
    private sealed record Node(Field Field, ParquetColumn? Column, List<Node> Inner);
}
