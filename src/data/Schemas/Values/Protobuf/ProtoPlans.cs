using System.Globalization;

namespace Milena.Schemas;

/// <summary>
/// Maps Protobuf messages to data types, using the annotations that Confluent's converter puts in schemas.
/// </summary>
internal sealed class ProtoPlans(ProtobufSchema schema, TypeRules rules)
{
    private readonly TypeNesting<string, ProtoMessagePlan> _nesting = new(rules);

    /// <param name="name">The full name of a message.</param>
    /// <exception cref="FormatException">The message holds itself, or the schema does not define it.</exception>
    public ProtoMessagePlan GetOrCreatePlan(string name) =>
        _nesting.GetOrCreateType(name, name, () => PlanMessage(name));

    private static int ReadIntegerParameter(ProtoField field, string parameter, int defaultValue) =>
        int.TryParse(ProtoNames.FindParameter(field, parameter), CultureInfo.InvariantCulture, out var number)
            ? number
            : defaultValue;

    private static string FormatNumber(int number) => number.ToString(CultureInfo.InvariantCulture);

    private ProtoMessagePlan PlanMessage(string name)
    {
        var type = FindType(name, scope: null);
        var shape = schema.Shapes.Find(name);
        if (type?.Message is not { } message || shape is null)
        {
            throw new FormatException($"Of the message {name} only the name is known.");
        }

        // Each oneof becomes one field of the kind Choice. These fields come before the ordinary fields.
        var plans = new List<ProtoFieldPlan>();
        var fields = new List<DataField>();
        foreach (var oneOf in message.OneOfs)
        {
            var members = oneOf.Fields.Select(
                (field, i) => PlanField(type, field, shape) with { Place = fields.Count, Member = i }).ToList();
            plans.AddRange(members);
            var choice = new DataType(DataKind.Choice)
            {
                Name = ProtoNames.Union + oneOf.Name,
                IsOptional = true,
                Fields = [.. members.Select(CreateDataField)],
            };
            fields.Add(new DataField($"{oneOf.Name}_{FormatNumber(fields.Count)}", choice));
        }

        foreach (var plan in message.Fields.Select(field => PlanField(type, field, shape))
            .OrderBy(plan => plan.Shape.Number))
        {
            plans.Add(plan with { Place = fields.Count });
            fields.Add(CreateDataField(plan));
        }

        var structName = rules.UsesFullNames ? type.FullName : message.Name;
        var structType = new DataType(DataKind.Struct) { Name = structName, Fields = fields };
        return new ProtoMessagePlan(structType, [.. plans.OrderBy(plan => plan.Shape.Number)]);
    }

    private ProtoType? FindType(string name, string? scope) => schema.Shapes.FindType(name, scope);

    private DataField CreateDataField(ProtoFieldPlan plan)
    {
        if (!plan.IsList)
        {
            return new DataField(plan.Shape.Name, plan.Type);
        }

        var listType = new DataType(DataKind.List) { Item = plan.Type };
        return new DataField(plan.Shape.Name, AnnotateFieldType(listType, plan.Shape));
    }

    /// <summary>
    /// Adds the field's number to a type, so that a schema that is derived from it can keep the number.
    /// </summary>
    private DataType AnnotateFieldType(DataType type, ProtoFieldShape shape) => type with
    {
        IsOptional = rules.AllFieldsOptional || shape.HasPresence || shape is { IsMessage: true, IsRepeated: false },
        Parameters = new Dictionary<string, string>(type.Parameters) { [ProtoNames.Tag] = FormatNumber(shape.Number) },
    };

    private ProtoFieldPlan PlanField(ProtoType owner, ProtoField field, ProtoShape message)
    {
        var shape = message.Find(field.Number)!;
        var plan = shape.IsMap
            ? PlanMap(shape, PlanMapEntry(owner, field, shape.Message!))
            : PlanValue(owner, field, shape);
        if (!rules.IsConnect && IsListOfMapEntries(plan))
        {
            plan = PlanMap(shape, plan.Message!);
        }

        return plan.IsList ? plan : plan with { Type = AnnotateFieldType(plan.Type, shape) };
    }

    /// <summary>ksqlDB writes a map as a repeated message <c>…Entry</c> with a key and a value.</summary>
    private static bool IsListOfMapEntries(ProtoFieldPlan plan)
    {
        var hasEntryName = plan.Shape.Message?.Name.EndsWith(ProtoNames.Entry, StringComparison.Ordinal) == true;
        return plan.IsList && hasEntryName && plan.Type.Fields is [{ Name: "key" }, { Name: "value" }];
    }

    private static ProtoFieldPlan PlanMap(ProtoFieldShape shape, ProtoMessagePlan entry) =>
        new(shape, new DataType(DataKind.Map) { Key = entry.Type.Fields[0].Type, Item = entry.Type.Fields[1].Type })
        {
            Message = entry,
        };

    /// <summary>
    /// The entry of one of Protobuf's own maps. A key or value that is absent from it is empty, not null.
    /// </summary>
    private ProtoMessagePlan PlanMapEntry(ProtoType owner, ProtoField map, ProtoShape entry)
    {
        var keyField = new ProtoField(Label: null, map.KeyType!, "key", Number: 1, Options: []);
        var valueField = new ProtoField(Label: null, map.Type, "value", Number: 2, map.Options);
        var key = PlanValue(owner, keyField, entry.Find(keyField.Number)! with { HasPresence = false });
        var value = PlanValue(owner, valueField, entry.Find(valueField.Number)! with { HasPresence = false });
        var entryType = new DataType(DataKind.Struct) { Fields = [new("key", key.Type), new("value", value.Type)] };
        return new ProtoMessagePlan(entryType, [key, value with { Place = 1 }]);
    }

    private ProtoFieldPlan PlanValue(ProtoType owner, ProtoField field, ProtoFieldShape shape)
    {
        if (shape.Kind == ProtoKind.Enum)
        {
            return new ProtoFieldPlan(shape, MapEnum(FindType(field.Type, owner.FullName)!.Enum!));
        }

        if (!shape.IsMessage)
        {
            return new ProtoFieldPlan(shape, new DataType(GetScalarKind(field, shape.Kind)));
        }

        var name = FindType(field.Type, owner.FullName)?.FullName ?? field.Group?.Name ?? field.Type;
        if (FindLogicalType(name, field) is { } logicalType)
        {
            return new ProtoFieldPlan(shape, logicalType);
        }

        var message = GetOrCreatePlan(name);
        var isWrapper = rules.UnwrapsWrappers && message.Fields is [{ Shape: { Name: "value", IsMessage: false } }]
            && name.StartsWith("google.protobuf.", StringComparison.Ordinal);
        var type = isWrapper ? new DataType(message.Fields[0].Type.Kind) : message.Type;
        return new ProtoFieldPlan(shape, type) { Message = message };
    }

    private static DataType? FindLogicalType(string messageName, ProtoField field) => messageName switch
    {
        ProtoNames.Decimal => new DataType(DataKind.Decimal)
        {
            Precision = ReadIntegerParameter(field, ProtoNames.Precision, DataType.DefaultPrecision),
            Scale = ReadIntegerParameter(field, ProtoNames.Scale, 0),
        },
        ProtoNames.Date => new DataType(DataKind.Date),
        ProtoNames.TimeOfDay => new DataType(DataKind.Time),
        ProtoNames.Timestamp => new DataType(DataKind.Timestamp),
        _ => null,
    };

    private DataKind GetScalarKind(ProtoField field, ProtoKind kind) => kind switch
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
        var connectType = rules.IsConnect ? ProtoNames.FindParameter(field, ProtoNames.ConnectType) : null;
        return connectType switch
        {
            "int8" => DataKind.Int8,
            "int16" => DataKind.Int16,
            _ => DataKind.Int32,
        };
    }

    private static DataType MapEnum(ProtoEnum type)
    {
        var parameters = new Dictionary<string, string> { [ProtoNames.Enum] = type.Name };
        foreach (var constant in type.Constants)
        {
            parameters.TryAdd($"{ProtoNames.Enum}.{constant.Name}", FormatNumber(constant.Number));
        }

        return new DataType(DataKind.String) { Name = type.Name, Parameters = parameters };
    }
}
