using System.Globalization;
using System.Numerics;
using Milena.Connect.Api;
using Milena.Schemas;

namespace Milena.Connect.Runtime;

/// <summary>
/// Tells a codec how to create and inspect values of Connect's data model. Each codec has its own instance.
/// </summary>
/// <remarks>
/// Call <see cref="SchemaOf"/> with the codec's type before reading. That fills the schema cache, after which the
/// instance is thread-safe.
/// </remarks>
internal sealed class ConnectForm(TypeRules rules) : ValueForm(rules)
{
    public static readonly TypeRules Connect = new("Connect", MaxDepth: 500) { IsConnect = true };

    private readonly Dictionary<DataType, Schema> _schemas = new(ReferenceEqualityComparer.Instance);
    private readonly Dictionary<IReadOnlyList<DataField>, Schema> _structs = new(ReferenceEqualityComparer.Instance);

    public ValueChanges? Changes { get; init; }

    /// <summary>Avro has explicit nulls. In Protobuf, an absent field means its default.</summary>
    public bool IsAvro { get; init; }

    /// <summary>Returns the precision that a decimal schema declares, or else the default precision.</summary>
    public static int PrecisionOf(Schema schema)
    {
        var text = schema.Parameters.GetValueOrDefault(ConnectNames.Precision);
        int? declaredPrecision = int.TryParse(text, CultureInfo.InvariantCulture, out var digits) ? digits : null;
        return DataType.GetPrecisionOrDefault(declaredPrecision);
    }

    /// <summary>
    /// Wraps each date or time that is outside .NET's range, and is therefore held as a number, in a
    /// <see cref="FarTime"/>. Struct fields are wrapped later, by <see cref="TryGetField"/>.
    /// </summary>
    public static object? WrapFarTimes(Schema schema, object? value)
    {
        if (value is null or string || !HasTimes(schema))
        {
            return value;
        }

        return value switch
        {
            int number when LogicalTypes.IsWide(schema, value) => new FarTime(GetTimeKind(schema), number),
            long number when LogicalTypes.IsWide(schema, value) => new FarTime(GetTimeKind(schema), number),
            IReadOnlyDictionary<object, object?> map => map.ToDictionary(
                entry => WrapFarTimes(schema.KeySchema!, entry.Key)!,
                entry => WrapFarTimes(schema.ValueSchema!, entry.Value)),
            IReadOnlyList<object?> list => list.Select(item => WrapFarTimes(schema.ValueSchema!, item)).ToList(),
            _ => value,
        };
    }

    public Schema SchemaOf(DataType type)
    {
        if (_schemas.TryGetValue(type, out var schema))
        {
            return schema;
        }

        schema = CreateBaseSchema(type);
        var parameters = type.Parameters;
        if (schema.Parameters.Count > 0)
        {
            parameters = schema.Parameters.Concat(parameters).DistinctBy(parameter => parameter.Key).ToDictionary();
        }

        schema = schema with
        {
            IsOptional = type.IsOptional,
            Name = type.Name ?? schema.Name,
            Version = type.Version ?? schema.Version,
            Doc = type.Doc,
            Parameters = parameters,
        };
        if (type.Default is not null)
        {
            schema = schema.WithDefault(type.Default());
        }

        _schemas[type] = schema;
        return schema;
    }

    public override object OfFields(DataType type, object?[] fields)
    {
        var value = new Struct(SchemaOf(type));
        for (var i = 0; i < fields.Length; i++)
        {
            if (fields[i] is { } field)
            {
                value[type.Fields[i].Name] = field;
            }
            else if (IsAvro && Changes is { SinkKeepsNulls: false } && value[i] is not null)
            {
                ReportDefaultForNull(type.Fields[i].Name);
            }
        }

        return value;
    }

    public override object OfNumber(DataType type, long number, int ticks = 0)
    {
        var value = type.Kind switch
        {
            DataKind.Int8 when number == (sbyte)number => (sbyte)number,
            DataKind.Int16 when number == (short)number => (short)number,
            DataKind.Date when number == (int)number => LogicalValues.ToLogical(LogicalTypes.DateSchema, (int)number),
            DataKind.Time when number == (int)number => LogicalValues.ToLogical(LogicalTypes.TimeSchema, (int)number),
            DataKind.Timestamp => LogicalValues.ToLogical(LogicalTypes.TimestampSchema, number),
            _ => throw new FormatException(
                $"{number} is no value of the type {type.Kind.ToString().ToLowerInvariant()}."),
        };
        return (value, ticks) switch
        {
            (DateTime moment, not 0) => moment.AddTicks(ticks),
            (TimeOnly time, not 0) => time.Add(new TimeSpan(ticks)),
            _ => value,
        };
    }

    public override object OfDecimal(DataType type, ReadOnlySpan<byte> unscaled, int? scale) =>
        new BigDecimal(new BigInteger(unscaled, isBigEndian: true), scale ?? type.Scale).WithScale(type.Scale);

    public override bool IsStruct(object value) => value is Struct;

    public override bool TryGetField(DataType type, object value, int position, out object? field)
    {
        var row = (Struct)value;
        var targetField = type.Fields[position];
        var fields = row.Schema.Fields;
        // The target type is usually derived from the struct's own schema, so the field is at the same position.
        // Checking that position first avoids a lookup by name.
        var isAtSamePosition = position < fields.Count && fields[position].Name == targetField.Name;
        var index = isAtSamePosition ? position : row.Schema.IndexOf(targetField.Name);
        if (index < 0)
        {
            field = null;
            return false;
        }

        var keepsNull = Rules.KeepsNulls && targetField.Type.IsOptional;
        if (!keepsNull && ValueChanges.IsNullWithDefault(row, fields[index]))
        {
            ReportDefaultForNull(targetField.Name);
        }

        var fieldValue = keepsNull ? row.WithoutDefault(targetField.Name) : row[index];
        field = WrapFarTimes(fields[index].Schema, fieldValue);
        return true;
    }

    public override bool TryGetChoice(DataType type, object value, out string? name, out object? chosen)
    {
        name = null;
        chosen = null;
        if (value is not Struct { Schema.Name: AvroNames.Union } choice)
        {
            return false;
        }

        for (var i = 0; i < choice.Schema.Fields.Count && chosen is null; i++)
        {
            var branch = choice.Schema.Fields[i];
            chosen = WrapFarTimes(branch.Schema, choice[i]);
            name = branch.Name;
        }

        return true;
    }

    public override string? NameOf(object value) => ((Struct)value).Schema.Name;

    public override DataKind? FindTime(DataType type, object value, out long number, out int ticks)
    {
        ticks = 0;
        switch (value)
        {
            case DateOnly date:
                number = date.DayNumber - EpochDay;
                return DataKind.Date;
            case TimeOnly time:
                number = time.Ticks / TimeSpan.TicksPerMillisecond;
                ticks = (int)(time.Ticks % TimeSpan.TicksPerMillisecond);
                return DataKind.Time;
            case DateTime moment:
                number = LogicalValues.ToUnixMilliseconds(moment);
                ticks = (int)(moment.Ticks % TimeSpan.TicksPerMillisecond);
                return DataKind.Timestamp;
            case FarTime far:
                number = far.Number;
                return far.Kind;
            default:
                number = 0;
                return null;
        }
    }

    public override bool IsDecimal(object value) => value is BigDecimal;

    public override BigInteger? FindUnscaled(object value, int scale)
    {
        try
        {
            return (value as BigDecimal?)?.WithScale(scale).Unscaled;
        }
        catch (DataException e)
        {
            // The caller adds the field's name to a FormatException.
            throw new FormatException(e.Message);
        }
    }

    public override string Describe(object value) =>
        value is FarTime far ? $"{far.Number} ({far.Kind})" : $"{JavaText.Of(value)} ({value.GetType().Name})";

    public override void ReportZeroForNull(string field) => Changes?.ReportZeroForNull(field);

    public override void ReportNegativeNumber(string field) => Changes?.ReportNegativeNumber(field);

    private void ReportDefaultForNull(string field) => Changes?.ReportDefaultForNull(
        field, IsAvro ? "Give the converter ignore.default.for.nullables=true." : "Remove the default.");

    private static DataKind GetTimeKind(Schema schema) => schema.Name switch
    {
        LogicalTypes.Date => DataKind.Date,
        LogicalTypes.Time => DataKind.Time,
        _ => DataKind.Timestamp,
    };

    private static bool HasTimes(Schema? schema) => schema switch
    {
        null => false,
        { Name: LogicalTypes.Date or LogicalTypes.Time or LogicalTypes.Timestamp } => true,
        _ => HasTimes(schema.ValueSchema) || HasTimes(schema.KeySchema),
    };

    private Schema CreateBaseSchema(DataType type) => type.Kind switch
    {
        DataKind.Boolean => Schema.Boolean,
        DataKind.Int8 => Schema.Int8,
        DataKind.Int16 => Schema.Int16,
        DataKind.Int32 => Schema.Int32,
        DataKind.Int64 => Schema.Int64,
        DataKind.Float32 => Schema.Float32,
        DataKind.Float64 => Schema.Float64,
        DataKind.String => Schema.String,
        DataKind.Bytes => Schema.Bytes,
        DataKind.Decimal => LogicalTypes.DecimalSchema(type.Scale),
        DataKind.Date => LogicalTypes.DateSchema,
        DataKind.Time => LogicalTypes.TimeSchema,
        DataKind.Timestamp => LogicalTypes.TimestampSchema,
        DataKind.List => Schema.OfArray(SchemaOf(type.Item!)),
        DataKind.Map => Schema.OfMap(SchemaOf(type.Key!), SchemaOf(type.Item!)),
        _ => GetOrCreateStructSchema(type.Fields),
    };

    private Schema GetOrCreateStructSchema(IReadOnlyList<DataField> fields)
    {
        if (_structs.TryGetValue(fields, out var schema))
        {
            return schema;
        }

        var connectFields = new Field[fields.Count];
        for (var i = 0; i < fields.Count; i++)
        {
            connectFields[i] = new Field(fields[i].Name, SchemaOf(fields[i].Type));
        }

        schema = Schema.OfStruct(null, connectFields.AsReadOnly());
        _structs[fields] = schema;
        return schema;
    }

    /// <summary>
    /// A date or time outside .NET's range, which Connect holds as a number. The wrapper keeps the codec from writing
    /// that number unconverted into a field with a different time unit.
    /// </summary>
    private sealed record FarTime(DataKind Kind, long Number);
}
