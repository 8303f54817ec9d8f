using System.Runtime.CompilerServices;
using Milena.Schemas;

namespace Milena.Sql.Formats;

/// <summary>Reads the payload of <see cref="JsonWithSchema"/> as the fields of a row or of a key.</summary>
internal sealed class JsonPayloads(StructType type, bool isKey)
{
    private readonly JsonWithSchema _reader = new();
    private readonly ConditionalWeakTable<DataType, Func<object, object?>> _converters = [];

    /// <summary>
    /// Whether a declaration means the payload. One that has a field for the schema or the payload means the whole.
    /// </summary>
    public static bool IsMeantBy(StructType type) =>
        !type.Fields.Any(field => field.Name.ToUpperInvariant() is "SCHEMA" or "PAYLOAD");

    /// <returns>Null if the bytes are not a struct with its schema.</returns>
    /// <exception cref="FormatException">The payload does not fit the type.</exception>
    public object?[]? TryRead(ReadOnlySpan<byte> bytes)
    {
        if (_reader.TryRead(bytes) is not { Schema.Kind: DataKind.Struct, Value: { } payload } record)
        {
            return null;
        }

        if (!_converters.TryGetValue(record.Schema, out var convert))
        {
            convert = ReadRules.CreateConverter(record.Schema, type, isKey);
            _converters.AddOrUpdate(record.Schema, convert);
        }

        return (object?[])convert(payload)!;
    }
}
