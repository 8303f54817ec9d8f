using System.Buffers;
using System.Globalization;
using System.Text.Json;

namespace Milena.Operations.Records.Shapes;

/// <summary>A location in the JSON of a key or value, with the schema shapes that apply there.</summary>
/// <param name="Parent">The enclosing location; null for the root.</param>
/// <param name="Name">The property name; null for an array item and for the root.</param>
internal sealed record JsonLocation(JsonLocation? Parent, string? Name, int Index, FieldShape[] Shapes)
{
    /// <summary>The path in the notation of JSON Schema metadata, such as <c>$.items[0].price</c>.</summary>
    public string Path => this switch
    {
        { Parent: null } => "$",
        { Name: null } => string.Create(CultureInfo.InvariantCulture, $"{Parent.Path}[{Index}]"),
        _ => $"{Parent.Path}.{Name}",
    };

    /// <summary>Copies a JSON value, replacing selected values within it.</summary>
    /// <param name="replace">
    /// Returns the replacement JSON for a value, or null to keep the value and visit its children.
    /// </param>
    /// <returns>Empty if nothing was replaced.</returns>
    public static ReadOnlyMemory<byte> Rewrite(
        JsonElement json, IEnumerable<SchemaShape> schemas, Func<JsonLocation, JsonElement, string?> replace)
    {
        var buffer = new ArrayBufferWriter<byte>();
        var isChanged = false;
        using (var writer = new Utf8JsonWriter(buffer, RecordDecoder.PlainJson))
        {
            CopyValue(
                new JsonLocation(
                    Parent: null,
                    Name: null,
                    Index: 0,
                    [.. schemas.SelectMany(schema => schema.Root.ApplicableShapes)]),
                json,
                writer);
        }

        return isChanged ? buffer.WrittenMemory : default;

        void CopyValue(JsonLocation place, JsonElement value, Utf8JsonWriter writer)
        {
            if (replace(place, value) is { } replacement)
            {
                writer.WriteRawValue(replacement);
                isChanged = true;
            }
            else if (value.ValueKind == JsonValueKind.Object)
            {
                writer.WriteStartObject();
                foreach (var member in value.EnumerateObject())
                {
                    var name = member.Name;
                    writer.WritePropertyName(name);
                    CopyValue(place.LocateMember(name), member.Value, writer);
                }

                writer.WriteEndObject();
            }
            else if (value.ValueKind == JsonValueKind.Array)
            {
                var index = 0;
                writer.WriteStartArray();
                foreach (var item in value.EnumerateArray())
                {
                    CopyValue(new JsonLocation(place, null, index++, place.Shapes), item, writer);
                }

                writer.WriteEndArray();
            }
            else
            {
                value.WriteTo(writer);
            }
        }
    }

    private JsonLocation LocateMember(string name)
    {
        FieldShape[] shapes = [];
        foreach (var shape in Shapes)
        {
            if ((shape.Members.GetValueOrDefault(name) ?? shape.AdditionalMembers) is { } member)
            {
                shapes = shapes.Length == 0 ? member.ApplicableShapes : [.. shapes.Union(member.ApplicableShapes)];
            }
        }

        return new JsonLocation(this, name, 0, shapes);
    }
}
