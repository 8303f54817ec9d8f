using System.Buffers;
using System.Globalization;
using System.Text.Json;

namespace Milena.Operations.Records.Shapes;

/// <summary>A place in the JSON of a key or value, with what its schemas say about it.</summary>
/// <param name="Parent">Null at the top.</param>
/// <param name="Name">Null for an item of an array, and at the top.</param>
internal sealed record JsonLocation(JsonLocation? Parent, string? Name, int Index, FieldShape[] Shapes)
{
    /// <summary>As the metadata of a JSON Schema names it: <c>$.items[0].price</c>.</summary>
    public string Path => this switch
    {
        { Parent: null } => "$",
        { Name: null } => string.Create(CultureInfo.InvariantCulture, $"{Parent.Path}[{Index}]"),
        _ => $"{Parent.Path}.{Name}",
    };

    /// <summary>Copies JSON, with other values at some places.</summary>
    /// <param name="replace">
    /// Returns the JSON that takes the place of a value, or null to keep the value and look into it.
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
                new JsonLocation(null, null, 0, [.. schemas.SelectMany(schema => schema.Root.All)]), json, writer);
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
            if ((shape.Members.GetValueOrDefault(name) ?? shape.Others) is { } member)
            {
                shapes = shapes.Length == 0 ? member.All : [.. shapes.Union(member.All)];
            }
        }

        return new JsonLocation(this, name, 0, shapes);
    }
}
