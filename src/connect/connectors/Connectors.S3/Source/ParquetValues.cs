using Parquet;
using Parquet.Schema;
using Field = Parquet.Schema.Field;
using SchemaType = Milena.Connect.Api.SchemaType;

namespace Milena.Connectors.S3;

/// <summary>
/// Puts rows together from the columns that <see cref="ParquetRow"/> has made. One row group is in memory at a time.
/// </summary>
/// <remarks>The Parquet library's row reader is not used, because it drops null elements from lists.</remarks>
internal static class ParquetValues
{
    public static async IAsyncEnumerable<SchemaAndValue> ReadAsync(Stream content)
    {
        await using var file = await ParquetReader.CreateAsync(
            content, new ParquetOptions { UseDateOnlyTypeForDates = true, UseBigDecimal = true });
        var row = CreateStructNode(file.Schema.Fields, isOptional: false, definition: 0, repetition: 0);
        TurnOffScaling(file);
        for (var index = 0; index < file.RowGroupCount; index++)
        {
            using var group = file.OpenRowGroupReader(index);
            foreach (var column in row.Columns)
            {
                await column.LoadAsync(group);
            }

            for (var i = 0; i < group.RowCount; i++)
            {
                yield return new SchemaAndValue(row.Schema, ReadValue(row));
            }
        }
    }

    /// <summary>Makes the library return the stored integers of decimals. Their columns know the scale.</summary>
    /// <remarks>The library scales INT32 and INT64 by a double, which turns 19.99 into 19.989999.</remarks>
    private static void TurnOffScaling(ParquetReader file)
    {
        foreach (var element in file.Metadata!.Schema.Where(element => element.Scale is not null))
        {
            element.Scale = 0;
        }
    }

    private static object? ReadValue(Node node)
    {
        var first = node.Columns[0];
        if (node.Inner.Count == 0)
        {
            return first.Take();
        }

        var isStruct = node.Schema.Type == SchemaType.Struct;
        var contentLevel = isStruct ? node.Definition : node.Definition + 1;
        if (first.Definition < contentLevel)
        {
            // Null and an empty list have one entry in each column below them.
            var isNull = first.Definition < node.Definition;
            node.Columns.ForEach(column => column.Take());
            if (isNull)
            {
                return null;
            }

            return node.Schema.Type == SchemaType.Map ? new Dictionary<object, object?>() : new List<object?>();
        }

        if (isStruct)
        {
            var fields = new Struct(node.Schema);
            for (var i = 0; i < node.Inner.Count; i++)
            {
                fields[node.Schema.Fields[i].Name] = ReadValue(node.Inner[i]);
            }

            return fields;
        }

        var items = new List<object?>();
        do
        {
            items.AddRange(node.Inner.Select(ReadValue));
        }
        while (first.Repetition > node.Repetition);

        if (node.Schema.Type == SchemaType.Map)
        {
            // Keys and values alternate.
            return items.Chunk(2).ToDictionary(entry => entry[0]!, entry => entry[1]);
        }

        return items;
    }

    private static Node CreateStructNode(IReadOnlyList<Field> fields, bool isOptional, int definition, int repetition)
    {
        var inner = fields.Select(field => CreateNode(field, definition, repetition)).ToList();
        var schema = Schema.OfStruct(
            null, [.. fields.Zip(inner, (field, node) => new Connect.Api.Field(field.Name, node.Schema))]);
        return new Node(
            schema with { IsOptional = isOptional },
            definition,
            repetition,
            inner,
            [.. inner.SelectMany(node => node.Columns)]);
    }

    private static Node CreateNode(Field field, int definition, int repetition)
    {
        if (field.IsNullable)
        {
            definition++;
        }

        switch (field)
        {
            case StructField nested:
                return CreateStructNode(nested.Fields, field.IsNullable, definition, repetition);
            case ListField list:
                var item = CreateNode(list.Item, definition + 1, repetition + 1);
                return new Node(
                    Schema.OfArray(item.Schema) with { IsOptional = field.IsNullable },
                    definition,
                    repetition,
                    [item],
                    item.Columns);
            case MapField map:
                var key = CreateNode(map.Key, definition + 1, repetition + 1);
                var value = CreateNode(map.Value, definition + 1, repetition + 1);
                var schema = Schema.OfMap(key.Schema with { IsOptional = false }, value.Schema) with
                {
                    IsOptional = field.IsNullable,
                };
                return new Node(schema, definition, repetition, [key, value], [.. key.Columns, .. value.Columns]);
            case DataField data when data.MaxDefinitionLevel == definition
                && data.MaxRepetitionLevel == repetition
                && CreateColumn(data) is { } column:
                return new Node(
                    column.Schema with { IsOptional = field.IsNullable }, definition, repetition, [], [column]);
            default:
                throw new DataException(
                    $"The column {field.Path} has a type or a layout that the sink does not write.");
        }
    }

    private static Column? CreateColumn(DataField field)
    {
        return field switch
        {
            TimeDataField { Precision: TimeUnitPrecision.Millis } =>
                new Column<int>(field, LogicalTypes.TimeSchema, ToTimeOfDay),
            TimeDataField => null,
            DecimalDataField number => new Column<Parquet.Data.BigDecimal>(
                field,
                LogicalTypes.DecimalSchema(number.Scale),
                value => new BigDecimal(value.UnscaledValue, number.Scale)),
            _ when HasType<DateOnly>() => new Column<DateOnly>(field, LogicalTypes.DateSchema, value => value),
            DateTimeDataField { Unit: DateTimeTimeUnit.Millis, DateTimeFormat: not DateTimeFormat.Impala } =>
                new Column<DateTime>(
                    field, LogicalTypes.TimestampSchema, value => DateTime.SpecifyKind(value, DateTimeKind.Utc)),
            _ when HasType<bool>() => new Column<bool>(field, Schema.Boolean, value => value),
            _ when HasType<int>() => new Column<int>(field, Schema.Int32, value => value),
            _ when HasType<long>() => new Column<long>(field, Schema.Int64, value => value),
            _ when HasType<float>() => new Column<float>(field, Schema.Float32, value => value),
            _ when HasType<double>() => new Column<double>(field, Schema.Float64, value => value),
            _ when HasType<ReadOnlyMemory<char>>() =>
                new Column<ReadOnlyMemory<char>>(field, Schema.String, value => value.ToString()),
            _ when HasType<ReadOnlyMemory<byte>>() =>
                new Column<ReadOnlyMemory<byte>>(field, Schema.Bytes, value => value.ToArray()),
            _ => null,
        };

        bool HasType<T>() => field.ClrType == typeof(T);
    }

    private static object ToTimeOfDay(int ms) =>
        ms == LogicalTypes.EndOfDay ? ms : new TimeOnly(ms * TimeSpan.TicksPerMillisecond);

    /// <param name="Definition">The lowest definition level at which this node is not null.</param>
    /// <param name="Repetition">The number of lists and maps that enclose this node.</param>
    /// <param name="Columns">All leaf columns under this node.</param>
    private sealed record Node(Schema Schema, int Definition, int Repetition, List<Node> Inner, List<Column> Columns);

    /// <summary>A cursor in the entries of a column.</summary>
    private abstract class Column(Schema schema)
    {
        public Schema Schema => schema;

        public abstract int Definition { get; }

        /// <summary>
        /// The current entry's repetition level. It is 0 at the start of a row and after the last entry.
        /// </summary>
        public abstract int Repetition { get; }

        public abstract Task LoadAsync(ParquetRowGroupReader group);

        /// <summary>Returns the current entry's value and moves to the next entry.</summary>
        /// <returns>Null if the entry has no value.</returns>
        public abstract object? Take();
    }

    private sealed class Column<T>(DataField dataField, Schema schema, Func<T, object> convert) : Column(schema)
        where T : struct
    {
        private T[] _values = [];
        private int[] _definitions = [];
        private int[] _repetitions = [];
        private int _entryIndex;
        private int _valueIndex;

        public override int Definition => _definitions[_entryIndex];

        public override int Repetition => _entryIndex < _repetitions.Length ? _repetitions[_entryIndex] : 0;

        public override async Task LoadAsync(ParquetRowGroupReader group)
        {
            var count = group.GetMetadata(dataField)!.MetaData!.NumValues;
            _values = new T[count];
            _definitions = new int[count];
            _repetitions = new int[count];
            _entryIndex = 0;
            _valueIndex = 0;
            await group.ReadRawAsync<T>(
                dataField,
                _values,
                GetLevelBuffer(_definitions, dataField.MaxDefinitionLevel),
                GetLevelBuffer(_repetitions, dataField.MaxRepetitionLevel));
        }

        public override object? Take()
        {
            var definition = _definitions[_entryIndex++];
            if (definition != dataField.MaxDefinitionLevel)
            {
                return null;
            }

            return convert(_values[_valueIndex++]);
        }

        /// <returns>Null if the maximum level is 0, in which case Parquet omits the levels.</returns>
        private static Memory<int>? GetLevelBuffer(int[] levels, int maxLevel) =>
            maxLevel == 0 ? default(Memory<int>?) : levels.AsMemory();
    }
}
