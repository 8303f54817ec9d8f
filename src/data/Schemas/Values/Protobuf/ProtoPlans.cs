using System.Globalization;

namespace Milena.Schemas;

/// <summary>Maps Protobuf messages to data types, using the annotations that Confluent's converter puts in schemas.</summary>
internal sealed class ProtoPlans(ProtobufSchema schema, TypeRules rules)
{
    private readonly TypeNesting<string, ProtoMessagePlan> _nesting = new(rules);

    /// <param name="name">The full name of a message.</param>
    /// <exception cref="FormatException">The message holds itself, or the schema does not define it.</exception>
    public ProtoMessagePlan Of(string name) => _nesting.Find(name, name, () => Make(name));

    private static int NumberOf(ProtoField field, string parameter, int defaultValue) =>
        int.TryParse(ProtoNames.Find(field, parameter), CultureInfo.InvariantCulture, out var number) ? number : defaultValue;

    private static string TextOf(int number) => number.ToString(CultureInfo.InvariantCulture);

    private ProtoMessagePlan Make(string name)
    {
        var type = Find(name, null);
        var shape = schema.Shapes.Find(name);
        if (type?.Message is not { } message || shape is null)
        {
            throw new FormatException($"Of the message {name} only the name is known.");
        }

        // A oneof becomes a choice, and comes before the other fields.
        var plans = new List<ProtoFieldPlan>();
        var fields = new List<DataField>();
        foreach (var oneOf in message.OneOfs)
        {
            var members = oneOf.Fields.Select((field, i) => OfField(type, field, shape) with { Place = fields.Count, Member = i }).ToList();
            plans.AddRange(members);
            var choice = new DataType(DataKind.Choice)
            {
                Name = ProtoNames.Union + oneOf.Name,
                IsOptional = true,
                Fields = [.. members.Select(FieldOf)],
            };
            fields.Add(new DataField($"{oneOf.Name}_{TextOf(fields.Count)}", choice));
        }

        foreach (var plan in message.Fields.Select(field => OfField(type, field, shape)).OrderBy(plan => plan.Shape.Number))
        {
            plans.Add(plan with { Place = fields.Count });
            fields.Add(FieldOf(plan));
        }

        var structName = rules.UsesFullNames ? type.FullName : message.Name;
        var structType = new DataType(DataKind.Struct) { Name = structName, Fields = fields };
        return new ProtoMessagePlan(structType, [.. plans.OrderBy(plan => plan.Shape.Number)]);
    }

    private ProtoType? Find(string name, string? scope) => schema.Shapes.FindType(name, scope);

    private DataField FieldOf(ProtoFieldPlan plan)
    {
        if (!plan.IsList)
        {
            return new DataField(plan.Shape.Name, plan.Type);
        }

        var listType = new DataType(DataKind.List) { Item = plan.Type };
        return new DataField(plan.Shape.Name, AsField(listType, plan.Shape));
    }

    /// <summary>Adds the field's number to a type, so that a schema that is derived from it can keep the number.</summary>
    private DataType AsField(DataType type, ProtoFieldShape shape) => type with
    {
        IsOptional = rules.AllFieldsOptional || shape.HasPresence || shape is { IsMessage: true, IsRepeated: false },
        Parameters = new Dictionary<string, string>(type.Parameters) { [ProtoNames.Tag] = TextOf(shape.Number) },
    };

    private ProtoFieldPlan OfField(ProtoType owner, ProtoField field, ProtoShape message)
    {
        var shape = message.Find(field.Number)!;
        var plan = shape.IsMap ? OfMap(shape, EntryOf(owner, field, shape.Message!)) : OfValue(owner, field, shape);
        if (!rules.IsConnect && IsListOfMapEntries(plan))
        {
            plan = OfMap(shape, plan.Message!);
        }

        return plan.IsList ? plan : plan with { Type = AsField(plan.Type, shape) };
    }

    /// <summary>ksqlDB writes a map as a repeated message <c>…Entry</c> with a key and a value.</summary>
    private static bool IsListOfMapEntries(ProtoFieldPlan plan)
    {
        var hasEntryName = plan.Shape.Message?.Name.EndsWith(ProtoNames.Entry, StringComparison.Ordinal) == true;
        return plan.IsList && hasEntryName && plan.Type.Fields is [{ Name: "key" }, { Name: "value" }];
    }

    private static ProtoFieldPlan OfMap(ProtoFieldShape shape, ProtoMessagePlan entry) =>
        new(shape, new DataType(DataKind.Map) { Key = entry.Type.Fields[0].Type, Item = entry.Type.Fields[1].Type }) { Message = entry };

    /// <summary>The entry of one of Protobuf's own maps. A key or value that is absent from it is empty, not null.</summary>
    private ProtoMessagePlan EntryOf(ProtoType owner, ProtoField map, ProtoShape entry)
    {
        var keyField = new ProtoField(Label: null, map.KeyType!, "key", Number: 1, Options: []);
        var valueField = new ProtoField(Label: null, map.Type, "value", Number: 2, map.Options);
        var key = OfValue(owner, keyField, entry.Find(keyField.Number)! with { HasPresence = false });
        var value = OfValue(owner, valueField, entry.Find(valueField.Number)! with { HasPresence = false });
        var entryType = new DataType(DataKind.Struct) { Fields = [new("key", key.Type), new("value", value.Type)] };
        return new ProtoMessagePlan(entryType, [key, value with { Place = 1 }]);
    }

    private ProtoFieldPlan OfValue(ProtoType owner, ProtoField field, ProtoFieldShape shape)
    {
        if (shape.Kind == ProtoKind.Enum)
        {
            return new ProtoFieldPlan(shape, OfEnum(Find(field.Type, owner.FullName)!.Enum!));
        }

        if (!shape.IsMessage)
        {
            return new ProtoFieldPlan(shape, new DataType(KindOf(field, shape.Kind)));
        }

        var name = Find(field.Type, owner.FullName)?.FullName ?? field.Group?.Name ?? field.Type;
        if (FindLogicalType(name, field) is { } logicalType)
        {
            return new ProtoFieldPlan(shape, logicalType);
        }

        var message = Of(name);
        var isWrapper = rules.UnwrapsWrappers && message.Fields is [{ Shape: { Name: "value", IsMessage: false } }]
            && name.StartsWith("google.protobuf.", StringComparison.Ordinal);
        var type = isWrapper ? new DataType(message.Fields[0].Type.Kind) : message.Type;
        return new ProtoFieldPlan(shape, type) { Message = message };
    }

    private static DataType? FindLogicalType(string messageName, ProtoField field) => messageName switch
    {
        ProtoNames.Decimal => new DataType(DataKind.Decimal)
        {
            Precision = NumberOf(field, ProtoNames.Precision, DataType.DefaultPrecision),
            Scale = NumberOf(field, ProtoNames.Scale, 0),
        },
        ProtoNames.Date => new DataType(DataKind.Date),
        ProtoNames.TimeOfDay => new DataType(DataKind.Time),
        ProtoNames.Timestamp => new DataType(DataKind.Timestamp),
        _ => null,
    };

    private DataKind KindOf(ProtoField field, ProtoKind kind) => kind switch
    {
        ProtoKind.String => DataKind.String,
        ProtoKind.Bytes => DataKind.Bytes,
        ProtoKind.Double => DataKind.Float64,
        ProtoKind.Float => DataKind.Float32,
        ProtoKind.Bool => DataKind.Boolean,
        ProtoKind.Int32 or ProtoKind.SInt32 or ProtoKind.SFixed32 => GetInt32Kind(field),
        _ => DataKind.Int64,
    };

    private DataKind GetInt32Kind(ProtoField field)
    {
        var connectType = rules.IsConnect ? ProtoNames.Find(field, ProtoNames.ConnectType) : null;
        return connectType switch
        {
            "int8" => DataKind.Int8,
            "int16" => DataKind.Int16,
            _ => DataKind.Int32,
        };
    }

    private static DataType OfEnum(ProtoEnum type)
    {
        var parameters = new Dictionary<string, string> { [ProtoNames.Enum] = type.Name };
        foreach (var constant in type.Constants)
        {
            parameters.TryAdd($"{ProtoNames.Enum}.{constant.Name}", TextOf(constant.Number));
        }

        return new DataType(DataKind.String) { Name = type.Name, Parameters = parameters };
    }
}
