using System.Collections.Concurrent;
using System.Text.Json;
using Milena.Operations.Records.Shapes;
using Milena.Schemas;

namespace Milena.Operations.Records.Masking;

/// <summary>
/// Masks the keys or the values of a topic. Data whose fields cannot be distinguished is masked whole.
/// </summary>
/// <param name="name"><c>key</c> or <c>value</c>.</param>
/// <param name="newest">The newest schema of the topic's subject; null if there is none.</param>
/// <param name="problem">Why all data is masked; null if the rules can be applied.</param>
internal sealed class PartMask(
    string name, List<FieldRule> fields, HashSet<string> tags, RegisteredSchema? newest, string? problem)
{
    private const string Masked = $"\"{MaskRules.Sign}\"";
    private const string UnstructuredDataMessage = "All is masked, because the data cannot be read as fields.";

    /// <summary>The newest schema's shapes by Protobuf message name. Other formats use a single empty key.</summary>
    private readonly ConcurrentDictionary<string, SchemaShape?> _newestShapes = new();

    /// <param name="part">The key or value, decoded with automatic format detection.</param>
    /// <returns>The data to show; null if no rule applies, so that the data may be shown in any format.</returns>
    public ShownPart? Apply(ShownPart? part)
    {
        if (part is null)
        {
            return null;
        }

        if (problem is not null || fields.Exists(rule => rule.MasksWholePart))
        {
            return MaskEntirely(part, problem);
        }

        if (part.IsUnread && (tags.Count > 0 || fields.Count > 0))
        {
            // Replace the decoder's error message too, because it may quote a masked value.
            return MaskEntirely(part, UnstructuredDataMessage);
        }

        var newestShape = _newestShapes.GetOrAdd(part.Shape?.Message ?? "", CreateNewestShape);
        SchemaShape[] schemas = [.. new[] { part.Shape, newestShape }.OfType<SchemaShape>().Where(HasTags)];
        if (schemas.Length == 0 && fields.Count == 0)
        {
            return null;
        }

        if (!part.IsJson)
        {
            // A rule that only names a field does not apply to a key that is a single string or number.
            var isScalarKey = name == "key" && schemas.Length == 0 && part.Format != PartFormat.Hex;
            if (isScalarKey && fields.TrueForAll(rule => rule.Part is null && !rule.MayBeIn(part.Text)))
            {
                return null;
            }

            return MaskEntirely(part, UnstructuredDataMessage);
        }

        using var json = part.ParseJson();
        var masked = JsonLocation.Rewrite(
            json.RootElement,
            schemas,
            (place, value) => IsTagged(place, schemas) || IsNamedByRule(place, value) ? Masked : null);
        return masked.IsEmpty ? part : part with { Text = Texts.OfJson(masked.Span), IsMasked = true };
    }

    private static ShownPart MaskEntirely(ShownPart part, string? reason) =>
        part with { Format = PartFormat.Text, Text = MaskRules.Sign, Window = null, Problem = reason, IsMasked = true };

    private SchemaShape? CreateNewestShape(string message)
    {
        if (newest is null or { Schema: ProtobufSchema { MessageNames: [] } })
        {
            return null;
        }

        var messageShape = message.Length > 0 ? (newest.Schema as ProtobufSchema)?.Shapes.Find(message) : null;
        return new SchemaShape(newest, messageShape);
    }

    private bool HasTags(SchemaShape schema) => tags.Count > 0 && (schema.HasAny || tags.Overlaps(schema.Tags));

    private bool IsTagged(JsonLocation place, SchemaShape[] schemas) =>
        Array.Exists(place.Shapes, shape => shape.IsAny || tags.Overlaps(shape.Tags))
        || Array.Exists(schemas, schema => schema.PathTags is { } paths && tags.Overlaps(paths.TagsOf(place.Path)));

    private bool IsNamedByRule(JsonLocation place, JsonElement value)
    {
        if (fields.Count == 0)
        {
            return false;
        }

        var path = BuildPath(place);
        var text = value.ValueKind == JsonValueKind.String ? value.GetString()! : "";
        return fields.Exists(rule => rule.MatchesPath(path) || rule.MayBeIn(text));
    }

    private string BuildPath(JsonLocation place)
    {
        if (place.Parent is null)
        {
            return $".{name}";
        }

        var parentPath = BuildPath(place.Parent);
        return place.Name is null ? parentPath : $"{parentPath}.{FieldRule.Normalize(place.Name)}";
    }
}
