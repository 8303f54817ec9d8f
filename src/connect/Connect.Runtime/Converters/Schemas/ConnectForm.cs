using System.Globalization;
using System.Numerics;
using Milena.Connect.Api;
using Milena.Schemas;

namespace Milena.Connect.Runtime;

/// <summary>Connect's values, for one codec.</summary>
/// <remarks>Call <see cref="SchemaOf"/> with the codec's type before reading. After that the form is safe for several threads.</remarks>
internal sealed class ConnectForm(TypeRules rules) : ValueForm(rules)
{
    public static readonly TypeRules Connect = new("Connect", MaxDepth: 500) { IsConnect = true };

    private readonly Dictionary<DataType, Schema> _schemas = new(ReferenceEqualityComparer.Instance);
    private readonly Dictionary<IReadOnlyList<DataField>, Schema> _structs = new(ReferenceEqualityComparer.Instance);

    /// <summary>The digits of a decimal.</summary>
    public static int PrecisionOf(Schema schema) => DataType.PrecisionOf(
        int.TryParse(schema.Parameters.GetValueOrDefault(ConnectNames.Precision), CultureInfo.InvariantCulture, out var stated) ? stated : null);

    /// <summary>The value with each <see cref="FarTime"/> in it marked. Those within structs are marked when their fields are taken.</summary>
    public static object? Marked(Schema schema, object? value) => value is null or string || !HasTimes(schema) ? value : value switch
    {
        int or long when LogicalTypes.IsWide(schema, value) => new FarTime(
            schema.Name == LogicalTypes.Date ? DataKind.Date : schema.Name == LogicalTypes.Time ? DataKind.Time : DataKind.Timestamp,
            value as int? ?? (long)value),
        IReadOnlyDictionary<object, object?> map =>
            map.ToDictionary(entry => Marked(schema.KeySchema!, entry.Key)!, entry => Marked(schema.ValueSchema!, entry.Value)),
        IReadOnlyList<object?> list => list.Select(item => Marked(schema.ValueSchema!, item)).ToList(),
        _ => value,
    };

    public Schema SchemaOf(DataType type)
    {
        if (_schemas.TryGetValue(type, out var schema))
        {
            return schema;
        }

        schema = BareSchemaOf(type);
        schema = schema with
        {
            IsOptional = type.IsOptional,
            Name = type.Name ?? schema.Name,
            Version = type.Version ?? schema.Version,
            Doc = type.Doc,
            Parameters = schema.Parameters.Count == 0
                ? type.Parameters
                : schema.Parameters.Concat(type.Parameters).DistinctBy(parameter => parameter.Key).ToDictionary(),
        };
        return _schemas[type] = type.Default is null ? schema : schema.WithDefault(type.Default());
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
            _ => throw new FormatException($"{number} is no value of the type {type.Kind.ToString().ToLowerInvariant()}."),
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
        var wanted = type.Fields[position];
        var fields = row.Schema.Fields;
        // Most structs are written with the schema that was made from their own, which spares a search by name for each field.
        var index = position < fields.Count && fields[position].Name == wanted.Name ? position : row.Schema.IndexOf(wanted.Name);
        field = index < 0 ? null
            : Marked(fields[index].Schema, Rules.KeepsNulls && wanted.Type.IsOptional ? row.WithoutDefault(wanted.Name) : row[index]);
        return index >= 0;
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
            (name, chosen) = (choice.Schema.Fields[i].Name, Marked(choice.Schema.Fields[i].Schema, choice[i]));
        }

        return true;
    }

    public override string? NameOf(object value) => ((Struct)value).Schema.Name;

    public override DataKind? FindTime(DataType type, object value, out long number, out int ticks)
    {
        (var kind, number, ticks) = value switch
        {
            DateOnly date => (DataKind.Date, date.DayNumber - EpochDay, 0),
            TimeOnly time => (DataKind.Time, time.Ticks / TimeSpan.TicksPerMillisecond, (int)(time.Ticks % TimeSpan.TicksPerMillisecond)),
            DateTime moment => (DataKind.Timestamp, LogicalValues.MillisecondsOf(moment), (int)(moment.Ticks % TimeSpan.TicksPerMillisecond)),
            FarTime far => (far.Kind, far.Number, 0),
            _ => ((DataKind?)null, 0L, 0),
        };
        return kind;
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

    private static bool HasTimes(Schema? schema) => schema is not null
        && (schema.Name is LogicalTypes.Date or LogicalTypes.Time or LogicalTypes.Timestamp
            || HasTimes(schema.ValueSchema) || HasTimes(schema.KeySchema));

    private Schema BareSchemaOf(DataType type) => type.Kind switch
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
        _ => _structs.TryGetValue(type.Fields, out var known)
            ? known
            : _structs[type.Fields] = Schema.OfStruct(null, [.. type.Fields.Select(field => new Field(field.Name, SchemaOf(field.Type)))]),
    };

    /// <summary>A date or time that Connect holds as a number. It must not be written as it is into a schema with another unit.</summary>
    private sealed record FarTime(DataKind Kind, long Number);
}
