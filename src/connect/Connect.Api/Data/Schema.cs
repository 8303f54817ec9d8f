using System.Collections.ObjectModel;

namespace Milena.Connect.Api;

/// <summary>The shape of a key, a value or a header. Immutable; two schemas with equal parts are equal.</summary>
/// <example>
/// <code>
/// var user = Schema.OfStruct("User", new Field("id", Schema.Int64), new Field("name", Schema.String.Optional()));
/// </code>
/// </example>
public sealed record Schema(SchemaType Type)
{
    /// <summary>A required whole number of 8 bits, with a sign.</summary>
    public static readonly Schema Int8 = new(SchemaType.Int8);

    /// <summary>A required whole number of 16 bits.</summary>
    public static readonly Schema Int16 = new(SchemaType.Int16);

    /// <summary>A required whole number of 32 bits.</summary>
    public static readonly Schema Int32 = new(SchemaType.Int32);

    /// <summary>A required whole number of 64 bits.</summary>
    public static readonly Schema Int64 = new(SchemaType.Int64);

    /// <summary>A required floating-point number of 32 bits.</summary>
    public static readonly Schema Float32 = new(SchemaType.Float32);

    /// <summary>A required floating-point number of 64 bits.</summary>
    public static readonly Schema Float64 = new(SchemaType.Float64);

    /// <summary>A required true or false.</summary>
    public static readonly Schema Boolean = new(SchemaType.Boolean);

    /// <summary>A required text.</summary>
    public static readonly Schema String = new(SchemaType.String);

    /// <summary>A required array of bytes.</summary>
    public static readonly Schema Bytes = new(SchemaType.Bytes);

    private readonly Dictionary<string, int> _indexes = [];

    /// <summary>Whether the value may be null.</summary>
    public bool IsOptional { get; init; }

    /// <summary>
    /// The name of a struct, or of a logical type such as <see cref="LogicalTypes.Timestamp"/>; null for none.
    /// </summary>
    public string? Name { get; init; }

    /// <summary>
    /// The version that the source gives the schema; null if it gives none. It is not a registry's version.
    /// </summary>
    public int? Version { get; init; }

    /// <summary>A description for people; null if there is none.</summary>
    public string? Doc { get; init; }

    /// <summary>Used where a field has no value; null for none.</summary>
    public object? Default { get; init; }

    /// <summary>Further facts about the type, such as the scale of a decimal.</summary>
    public IReadOnlyDictionary<string, string> Parameters { get; init; } = ReadOnlyDictionary<string, string>.Empty;

    /// <summary>The schema of a map's keys.</summary>
    public Schema? KeySchema { get; init; }

    /// <summary>The schema of an array's elements, or of a map's values.</summary>
    public Schema? ValueSchema { get; init; }

    /// <summary>The fields of a struct.</summary>
    public IReadOnlyList<Field> Fields
    {
        get;
        init
        {
            field = value;
            _indexes = new Dictionary<string, int>(value.Count);
            for (var i = 0; i < value.Count; i++)
            {
                if (!_indexes.TryAdd(value[i].Name, i))
                {
                    throw new DataException($"The struct {Name} has the field '{value[i].Name}' twice.");
                }
            }
        }
    } = [];

    /// <summary>A required list whose elements have the given schema.</summary>
    public static Schema OfArray(Schema element) => new(SchemaType.Array) { ValueSchema = element };

    /// <summary>A required map whose keys and values have the given schemas.</summary>
    public static Schema OfMap(Schema key, Schema value) =>
        new(SchemaType.Map) { KeySchema = key, ValueSchema = value };

    /// <summary>A required struct with these fields, in this order. The name may be null.</summary>
    public static Schema OfStruct(string? name, params IReadOnlyList<Field> fields) =>
        new(SchemaType.Struct) { Name = name, Fields = fields };

    /// <summary>A copy that also allows null.</summary>
    public Schema Optional() => IsOptional ? this : this with { IsOptional = true };

    /// <summary>A copy with this default value.</summary>
    public Schema WithDefault(object? value) => this with { Default = value };

    /// <summary>Finds a field's position by its name.</summary>
    /// <returns>The position of a struct's field; -1 where it has none of that name.</returns>
    public int IndexOf(string field) => _indexes.GetValueOrDefault(field, -1);

    /// <summary>Finds a field by its name.</summary>
    /// <returns>Null where the struct has no field of that name.</returns>
    public Field? FieldOf(string name) => _indexes.TryGetValue(name, out var index) ? Fields[index] : null;

    /// <summary>Compares by content, including fields, defaults, descriptions and parameters.</summary>
    public bool Equals(Schema? other)
    {
        if (ReferenceEquals(this, other))
        {
            return true;
        }

        return other is not null
            && Type == other.Type
            && IsOptional == other.IsOptional
            && Version == other.Version
            && Name == other.Name
            && Doc == other.Doc
            && DataValues.AreEqual(Default, other.Default)
            && Equals(KeySchema, other.KeySchema)
            && Equals(ValueSchema, other.ValueSchema)
            && Fields.SequenceEqual(other.Fields)
            && HasSameParameters(other);
    }

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Type, IsOptional, Name, Version, Fields.Count, ValueSchema);

    /// <summary>The name and type, for messages.</summary>
    public override string ToString()
    {
        var typeName = Type.ToString().ToLowerInvariant();
        return Name is null ? typeName : $"{Name} ({typeName})";
    }

    private bool HasSameParameters(Schema other) =>
        Parameters.Count == other.Parameters.Count
        && Parameters.All(pair => other.Parameters.TryGetValue(pair.Key, out var value) && value == pair.Value);
}

/// <summary>A field of a struct.</summary>
public sealed record Field(string Name, Schema Schema);
