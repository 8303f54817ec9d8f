using Milena.Schemas;

namespace Milena.Operations.Schemas.Outlines;

/// <summary>Reads Protobuf's messages for a <see cref="SchemaOutline"/>.</summary>
internal sealed class ProtobufOutline(ProtobufSchema schema)
{
    public List<OutlineType> Messages() =>
        [.. schema.MessageNames.Select(name => CreateType(schema.Shapes.FindType(name, null)!))];

    private OutlineType CreateType(ProtoType type) =>
        new(type.FullName, type.Message!, type.Message!.AllFields.OrderBy(field => field.Number)
            .Select(field => CreateField(type, field)));

    private OutlineField CreateField(ProtoType owner, ProtoField field)
    {
        var type = ProtoTypes.Scalars.Contains(field.Type) ? null : schema.Shapes.FindType(field.Type, owner.FullName);
        var defaultValue = FindOption(field, "default");
        var defaultText = defaultValue?.Text is { } text ? $"\"{text}\"" : defaultValue?.Word;
        var doc = FindOption(field, $"{ProtoNames.MetaOption}.doc")
            ?? FindOption(field, ProtoNames.MetaOption)?.Members?.FirstOrDefault(member => member.Name == "doc").Value;
        return new OutlineField(field.Name, FormatTypeName(owner, field))
        {
            Number = field.Number,
            IsRequired = schema.Shapes.Find(owner.FullName)?.Find(field.Number)?.IsRequired == true,
            Default = defaultText,
            Description = doc?.Text,
            Symbols = [.. type?.Enum?.Constants.Select(constant => constant.Name) ?? []],
            // Well-known types, such as Timestamp, are read as single values.
            Nested = type?.Message is null || type.FullName.StartsWith("google.protobuf.", StringComparison.Ordinal)
                ? []
                : [CreateType(type)],
        };
    }

    private static string FormatTypeName(ProtoType owner, ProtoField field)
    {
        var name = field.KeyType is { } key ? $"map<{key}, {field.Type}>" : $"{field.Label} {field.Type}".TrimStart();
        var oneOf = owner.Message!.OneOfs.Find(candidate => candidate.Fields.Contains(field));
        return oneOf is null ? name : $"{name} (oneof {oneOf.Name})";
    }

    private static ProtoValue? FindOption(ProtoField field, string name) =>
        field.Options.FirstOrDefault(option => option.Name == name)?.Value;
}
