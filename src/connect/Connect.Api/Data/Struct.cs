namespace Milena.Connect.Api;

/// <summary>A value with named fields.</summary>
/// <example>
/// <code>
/// var alice = new Struct(user) { ["id"] = 1L, ["name"] = "Alice" };
/// </code>
/// </example>
/// <remarks>Not safe for several threads while fields are set.</remarks>
public sealed class Struct : IEquatable<Struct>
{
    private readonly object?[] _values;

    /// <summary>Creates a struct whose fields have no values yet.</summary>
    /// <exception cref="DataException">The schema is not a struct schema.</exception>
    public Struct(Schema schema)
    {
        if (schema.Type != SchemaType.Struct)
        {
            throw new DataException($"A struct needs the schema of one, and not {schema}.");
        }

        Schema = schema;
        _values = new object?[schema.Fields.Count];
    }

    /// <summary>The schema that names the fields.</summary>
    public Schema Schema { get; }

    /// <summary>A field's value, or the default of its schema.</summary>
    /// <exception cref="DataException">There is no such field, or the value is not of its type.</exception>
    public object? this[string field]
    {
        get => this[GetFieldIndex(field)];
        set
        {
            var index = GetFieldIndex(field);
            DataValues.Check(Schema.Fields[index].Schema, value, field);
            _values[index] = value;
        }
    }

    /// <inheritdoc cref="this[string]"/>
    /// <param name="index">The field's position in the schema.</param>
    public object? this[int index] => _values[index] ?? Schema.Fields[index].Schema.Default;

    /// <summary>A field's value without the default of its schema.</summary>
    public object? WithoutDefault(string field) => _values[GetFieldIndex(field)];

    /// <summary>Makes sure that the fields fit the schema.</summary>
    /// <exception cref="DataException">A field that must have a value has none.</exception>
    public void Validate()
    {
        for (var i = 0; i < _values.Length; i++)
        {
            DataValues.Check(Schema.Fields[i].Schema, this[i], Schema.Fields[i].Name);
        }
    }

    /// <summary>Whether the schemas and all values are equal.</summary>
    public bool Equals(Struct? other) =>
        other is not null
        && Schema.Equals(other.Schema)
        && _values.Zip(other._values).All(pair => DataValues.AreEqual(pair.First, pair.Second));

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as Struct);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Schema, _values.Length);

    /// <summary>The fields that are not null, in Kafka's form: <c>Struct{id=1,name=a}</c>.</summary>
    public override string ToString()
    {
        var assignments = Schema.Fields
            .Select((field, index) => (field.Name, Value: this[index]))
            .Where(entry => entry.Value is not null)
            .Select(entry => $"{entry.Name}={entry.Value}");
        return $"Struct{{{string.Join(',', assignments)}}}";
    }

    private int GetFieldIndex(string field)
    {
        var index = Schema.IndexOf(field);
        if (index < 0)
        {
            throw new DataException(
                $"{Schema} has no field '{field}'. It has {string.Join(", ", Schema.Fields.Select(known => known.Name))}.");
        }

        return index;
    }
}
