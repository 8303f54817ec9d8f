using System.Globalization;
using System.Numerics;
using Milena.Schemas;

namespace Milena.Sql.Formats;

/// <summary>
/// Tells the schema codecs how SQL represents values: a struct is an array of its field values, and dates and times are
/// integers.
/// </summary>
internal sealed class SqlForm() : ValueForm(new TypeRules("SQL", MaxDepth: 100))
{
    /// <summary>A generous bound for an unscaled decimal, because each byte holds more than two digits.</summary>
    private const int MaxDecimalBytes = Decimals.MaxDigits;

    public static SqlForm Instance { get; } = new();

    public static SqlType ToSqlType(DataType type) => new TypeMapper(keepsLogicalTypes: false).Map(type);

    /// <summary>As <see cref="ToSqlType"/>, but with the types of <see cref="LogicalTypes.Find"/>.</summary>
    public static SqlType ToLogicalType(DataType type) => new TypeMapper(keepsLogicalTypes: true).Map(type);

    /// <summary>Returns the index of the union's non-null alternative, or -1 if all alternatives are null.</summary>
    /// <exception cref="FormatException">More than one alternative is set.</exception>
    public static int FindChosenIndex(object?[] choice)
    {
        var chosen = Array.FindIndex(choice, item => item is not null);
        if (chosen != Array.FindLastIndex(choice, item => item is not null))
        {
            throw new FormatException("A union holds one of its types. Set only one field of its STRUCT.");
        }

        return chosen;
    }

    public override object OfFields(DataType type, object?[] fields) => fields;

    public override object OfNumber(DataType type, long number, int ticks = 0) =>
        type.Kind == DataKind.Timestamp ? number : (object)checked((int)number);

    public override object OfDecimal(DataType type, ReadOnlySpan<byte> unscaled, int? scale)
    {
        if (scale is not { } valueScale)
        {
            return DecodeDecimal(unscaled, type.Scale);
        }

        return Decimals.Fit(DecodeDecimal(unscaled, valueScale), new DecimalType(type.Precision, type.Scale));
    }

    public override bool IsStruct(object value) => value is object?[];

    public override bool TryGetField(DataType type, object value, int position, out object? field)
    {
        var fields = (object?[])value;
        var isUnchosenAlternative = type.Kind == DataKind.Choice && FindChosenIndex(fields) != position;
        field = isUnchosenAlternative ? null : fields[position];
        // A null field that has a default in the schema is reported as absent.
        return field is not null || type.Fields[position].Type.Default is null;
    }

    public override bool TryGetChoice(DataType type, object value, out string? name, out object? chosen)
    {
        name = null;
        chosen = null;
        if (type.Kind != DataKind.Choice || value is not object?[] choice)
        {
            return false;
        }

        var position = FindChosenIndex(choice);
        if (position >= 0)
        {
            name = type.Fields[position].Name;
            chosen = choice[position];
        }

        return true;
    }

    public override DataKind? FindTime(DataType type, object value, out long number, out int ticks)
    {
        number = value switch
        {
            long bigint => bigint,
            int integer => integer,
            _ => 0,
        };
        ticks = 0;
        var isTemporal = type.Kind is DataKind.Date or DataKind.Time or DataKind.Timestamp;
        return isTemporal && value is int or long ? type.Kind : null;
    }

    public override bool IsDecimal(object value) => value is decimal or WideDecimal;

    public override BigInteger? FindUnscaled(object value, int scale) =>
        IsDecimal(value) ? Decimals.Unscaled(value, scale) : null;

    public override string Describe(object value) => Convert.ToString(value, CultureInfo.InvariantCulture)!;

    /// <exception cref="FormatException">The number has more digits than a DECIMAL holds here.</exception>
    private static object DecodeDecimal(ReadOnlySpan<byte> bytes, int scale)
    {
        if (bytes.Length >= MaxDecimalBytes || scale is < -Decimals.MaxDigits or > Decimals.MaxDigits)
        {
            throw new FormatException($"A decimal of {bytes.Length} bytes with {scale} decimals has too many digits.");
        }

        return Decimals.Of(new BigInteger(bytes, isBigEndian: true), scale);
    }

    private sealed class TypeMapper(bool keepsLogicalTypes)
    {
        /// <summary>
        /// Without this cache, a struct type that is used twice would be converted twice, at every level of nesting.
        /// </summary>
        private readonly Dictionary<IReadOnlyList<DataField>, StructType> _structs =
            new(ReferenceEqualityComparer.Instance);

        public SqlType Map(DataType type) => type.Kind switch
        {
            _ when keepsLogicalTypes && LogicalTypes.Find(type) is { } logical => logical,
            DataKind.Boolean => SqlType.Boolean,
            DataKind.Int8 or DataKind.Int16 or DataKind.Int32 => SqlType.Integer,
            DataKind.Int64 => SqlType.Bigint,
            DataKind.Float32 => FloatType.Instance,
            DataKind.Float64 => SqlType.Double,
            DataKind.String => SqlType.String,
            DataKind.Bytes => SqlType.Bytes,
            DataKind.Decimal => new DecimalType(type.Precision, type.Scale),
            DataKind.Date => SqlType.Date,
            DataKind.Time => SqlType.Time,
            DataKind.Timestamp => SqlType.Timestamp,
            DataKind.List => new ArrayType(Map(type.Item!)),
            DataKind.Map => new MapType(Map(type.Key!), Map(type.Item!)),
            _ => GetOrCreateStruct(type),
        };

        private StructType GetOrCreateStruct(DataType type)
        {
            if (!_structs.TryGetValue(type.Fields, out var structType))
            {
                structType = new StructType([.. type.Fields.Select(field => (field.Name, Map(field.Type)))]);
                _structs[type.Fields] = structType;
            }

            return structType;
        }
    }
}
