using System.Buffers;
using Milena.Schemas;
using Milena.Sql.Types;

namespace Milena.Sql.Formats;

/// <summary>Turns data of one schema into values, and back. Safe for several threads.</summary>
/// <param name="type">The type of the data as any reader of the format sees it, with the schema's field names.</param>
internal abstract class SchemaCodec(SqlType type)
{
    public SqlType Type => type;

    /// <exception cref="FormatException">The value does not fit the schema.</exception>
    public abstract void Write(object? value, IBufferWriter<byte> destination);

    /// <exception cref="FormatException">The data is damaged.</exception>
    public abstract object? Read(ReadOnlySpan<byte> data);

    /// <param name="messageIndexes">Which message of a Protobuf file the data is.</param>
    /// <exception cref="FormatException">SQL has no types for the schema.</exception>
    public static SchemaCodec Create(ParsedSchema schema, IReadOnlyList<int> messageIndexes) => schema switch
    {
        AvroSchema avro => new AvroCodec(avro.Type),
        JsonSchema json => new JsonDocumentCodec(new JsonShapes().Of(json.Root)),
        ProtobufSchema file => new ProtobufCodec(new ProtoRows(file).Of(file.ShapeOf(messageIndexes).Name)),
        _ => throw new NotSupportedException($"There are no data of schemas in {schema.Format}."),
    };
}

/// <summary>A 32-bit floating-point number. It occurs only in schemas; columns use DOUBLE.</summary>
internal sealed record FloatType : SqlType
{
    public static FloatType Instance { get; } = new();

    protected override string Text => "DOUBLE";
}

/// <summary>
/// Caches the type of each part of a schema. Without the cache, parts that contain the same part twice would double the work at each level.
/// </summary>
internal sealed class SchemaParts<TPart, TType>
    where TPart : class
{
    /// <summary>The depth is limited because types are compared and written recursively.</summary>
    private const int MaxDepth = 100;

    private readonly Dictionary<TPart, TType> _known = [];
    private readonly HashSet<TPart> _around = [];

    /// <exception cref="FormatException">The part contains itself, or is nested too deeply.</exception>
    public TType Find(TPart part, string name, Func<TType> make)
    {
        if (_known.TryGetValue(part, out var known))
        {
            return known;
        }

        if (_around.Count == MaxDepth || !_around.Add(part))
        {
            throw new FormatException(
                _around.Contains(part)
                    ? $"The type {name} holds itself, and SQL has no such types."
                    : $"The schema's types are nested more than {MaxDepth} levels deep.");
        }

        known = make();
        _around.Remove(part);
        return _known[part] = known;
    }
}
