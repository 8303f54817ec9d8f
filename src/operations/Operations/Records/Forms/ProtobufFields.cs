using Milena.Schemas;

namespace Milena.Operations.Records.Forms;

/// <summary>Converts Protobuf messages to form fields.</summary>
internal static class ProtobufFields
{
    public static SchemaField Of(ProtoShape message) =>
        CreateMessageField("", message, isOptional: false, description: null);

    private static SchemaField CreateMessageField(
        string name, ProtoShape message, bool isOptional, string? description) => message.Form switch
        {
            ProtoForm.Fields =>
                new SchemaField(name, FieldKind.Object, message.Name, () => [.. message.Fields.Select(Of)])
                {
                    IsOptional = isOptional,
                    Description = description
                },
            ProtoForm.Timestamp =>
                new SchemaField(name, FieldKind.Text, "timestamp, such as 2026-01-31T18:30:00Z")
                {
                    IsOptional = isOptional,
                    Description = description,
                },
            ProtoForm.Duration => new SchemaField(name, FieldKind.Text, "duration, such as 1.5s")
            {
                IsOptional = isOptional,
                Description = description,
            },
            ProtoForm.FieldMask =>
                new SchemaField(name, FieldKind.Text, message.Name)
                {
                    IsOptional = isOptional,
                    Description = description,
                },
            _ => new SchemaField(name, FieldKind.Json, message.Name)
            {
                IsOptional = isOptional,
                Description = description,
            },
        };

    private static SchemaField Of(ProtoFieldShape field)
    {
        // A map entry is a message with the key in field 1 and the value in field 2.
        if (field.IsMap && field.Message?.Find(2) is { } value)
        {
            return new SchemaField(
                field.Name, FieldKind.Map, "map", () => [CreateSingularField("", value, isOptional: false)])
            {
                IsOptional = true,
            };
        }

        if (field.IsRepeated)
        {
            return new SchemaField(
                field.Name, FieldKind.List, "repeated", () => [CreateSingularField("", field, isOptional: false)])
            {
                IsOptional = true,
            };
        }

        return CreateSingularField(field.Name, field, !field.IsRequired);
    }

    private static SchemaField CreateSingularField(string name, ProtoFieldShape field, bool isOptional)
    {
        var description = field.OneOf >= 0 ? $"Only one field of oneof {field.OneOf + 1} may have a value." : null;
        if (field.IsMessage)
        {
            if (field.Message is { } message)
            {
                return CreateMessageField(name, message, isOptional, description);
            }

            return new SchemaField(name, FieldKind.Json, "message")
            {
                IsOptional = isOptional,
                Description = description,
            };
        }

        var kind = field.Kind switch
        {
            ProtoKind.Bool => FieldKind.YesNo,
            ProtoKind.Enum => FieldKind.Choice,
            ProtoKind.Double or ProtoKind.Float => FieldKind.DecimalNumber,
            ProtoKind.String or ProtoKind.Bytes => FieldKind.Text,
            _ => FieldKind.WholeNumber,
        };
        var typeName = field.Kind switch
        {
            ProtoKind.Bytes => "bytes in base64",
            _ => field.Enum?.Name ?? field.Kind.ToString().ToLowerInvariant(),
        };
        return new SchemaField(name, kind, typeName)
        {
            IsOptional = isOptional,
            Description = description,
            Choices = [.. field.Enum?.Names ?? []],
        };
    }
}
