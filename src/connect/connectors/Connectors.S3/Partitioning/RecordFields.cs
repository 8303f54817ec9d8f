namespace Milena.Connectors.S3;

/// <summary>Finds fields in a record's value, with a schema and without.</summary>
internal static class RecordFields
{
    /// <param name="name">Dots separate nested fields, unless a field has the whole name.</param>
    /// <returns>The field's value, or null if the field is null or is missing from a schemaless value.</returns>
    /// <exception cref="DataException">
    /// The value's schema has no such field, or the value has no fields at all.
    /// </exception>
    public static object? Find(object? value, string name) => value switch
    {
        Struct fields => FindInStruct(fields, name),
        IReadOnlyDictionary<object, object?> map => FindInMap(map, name),
        _ => throw new DataException(
            $"The field '{name}' is looked for in a value that has no fields: it is {value?.GetType().Name ?? "null"}."),
    };

    private static object? FindInStruct(Struct fields, string name)
    {
        var index = fields.Schema.IndexOf(name);
        if (index >= 0)
        {
            // A time outside .NET's range is held as a number. Return it as a time.
            var value = fields[index];
            if (value is int or long && WideTime.Of(fields.Schema.Fields[index].Schema, value) is { } time)
            {
                return time;
            }

            return value;
        }

        var dot = name.IndexOf('.', StringComparison.Ordinal);
        var parentIndex = dot > 0 ? fields.Schema.IndexOf(name[..dot]) : -1;
        if (parentIndex < 0)
        {
            var names = string.Join(", ", fields.Schema.Fields.Select(field => field.Name));
            throw new DataException($"{fields.Schema} has no field '{name}'. It has {names}.");
        }

        return fields[parentIndex] is { } parent ? Find(parent, name[(dot + 1)..]) : null;
    }

    private static object? FindInMap(IReadOnlyDictionary<object, object?> map, string name)
    {
        if (map.TryGetValue(name, out var value))
        {
            return value;
        }

        var dot = name.IndexOf('.', StringComparison.Ordinal);
        if (dot > 0 && map.GetValueOrDefault(name[..dot]) is { } parent)
        {
            return Find(parent, name[(dot + 1)..]);
        }

        return null;
    }
}
