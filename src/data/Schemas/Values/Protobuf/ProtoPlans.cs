using System.Globalization;

namespace Milena.Schemas;

/// <summary>Maps Protobuf messages to data types, using the annotations that Confluent's converter puts in schemas.</summary>
internal sealed class ProtoPlans(ProtobufSchema schema, TypeRules rules)
{
    private readonly TypeNesting<string, ProtoMessagePlan> _nesting = new(rules);

    /// <param name="name">The full name of a message.</param>
    /// <exception cref="FormatException">The message holds itself, or the schema does not define it.</exception>
    public ProtoMessagePlan Of(string name) => _nesting.Find(name, name, () => Make(name));

    private static int NumberOf(ProtoField field, string parameter, int otherwise) =>
        int.TryParse(ProtoNames.Find(field, parameter), CultureInfo.InvariantCulture, out var number) ? number : otherwise;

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
        foreach (var union in message.OneOfs)
        {
            var members = union.Fields.Select((field, i) => OfField(type, field, shape) with { Place = fields.Count, Member = i }).ToList();
            plans.AddRange(members);
            fields.Add(new DataField(
                $"{union.Name}_{TextOf(fields.Count)}",
                new DataType(DataKind.Choice) { Name = ProtoNames.Union + union.Name, IsOptional = true, Fields = [.. members.Select(FieldOf)] }));
        }

        foreach (var plan in message.Fields.Select(field => OfField(type, field, shape)).OrderBy(plan => plan.Shape.Number))
        {
            plans.Add(plan with { Place = fields.Count });
            fields.Add(FieldOf(plan));
        }

        return new ProtoMessagePlan(
            new DataType(DataKind.Struct) { Name = rules.UsesFullNames ? type.FullName : message.Name, Fields = fields },
            [.. plans.OrderBy(plan => plan.Shape.Number)]);
    }

    private ProtoType? Find(string name, string? scope) => schema.Shapes.FindType(name, scope);

    private DataField FieldOf(ProtoFieldPlan plan) =>
        new(plan.Shape.Name, plan.IsList ? AsField(new DataType(DataKind.List) { Item = plan.Type }, plan.Shape) : plan.Type);

    /// <summary>Adds the field's number to a type, so that a schema that is derived from it can keep the number.</summary>
    private DataType AsField(DataType type, ProtoFieldShape shape) => type with
    {
        IsOptional = rules.AllFieldsOptional || shape.HasPresence || (shape.IsMessage && !shape.IsRepeated),
        Parameters = new Dictionary<string, string>(type.Parameters) { [ProtoNames.Tag] = TextOf(shape.Number) },
    };

    private ProtoFieldPlan OfField(ProtoType owner, ProtoField field, ProtoShape message)
    {
        var shape = message.Find(field.Number)!;
        var plan = shape.IsMap ? OfMap(shape, EntryOf(owner, field, shape.Message!)) : OfValue(owner, field, shape);
        if (!rules.IsConnect && plan.IsList && shape.Message?.Name.EndsWith(ProtoNames.Entry, StringComparison.Ordinal) == true
            && plan.Type.Fields is [{ Name: "key" }, { Name: "value" }])
        {
            plan = OfMap(shape, plan.Message!);
        }

        return plan.IsList ? plan : plan with { Type = AsField(plan.Type, shape) };
    }

    private static ProtoFieldPlan OfMap(ProtoFieldShape shape, ProtoMessagePlan entry) =>
        new(shape, new DataType(DataKind.Map) { Key = entry.Type.Fields[0].Type, Item = entry.Type.Fields[1].Type }) { Message = entry };

    /// <summary>The entry of one of Protobuf's own maps. A key or value that is absent from it is empty, not null.</summary>
    private ProtoMessagePlan EntryOf(ProtoType owner, ProtoField map, ProtoShape entry)
    {
        var key = OfValue(owner, new ProtoField(null, map.KeyType!, "key", 1, []), entry.Find(1)! with { HasPresence = false });
        var value = OfValue(owner, new ProtoField(null, map.Type, "value", 2, map.Options), entry.Find(2)! with { HasPresence = false });
        return new ProtoMessagePlan(
            new DataType(DataKind.Struct) { Fields = [new("key", key.Type), new("value", value.Type)] }, [key, value with { Place = 1 }]);
    }

    private ProtoFieldPlan OfValue(ProtoType owner, ProtoField field, ProtoFieldShape shape)
    {
        if (!shape.IsMessage)
        {
            return new ProtoFieldPlan(
                shape, shape.Kind == ProtoKind.Enum ? OfEnum(Find(field.Type, owner.FullName)!.Enum!) : new DataType(KindOf(field, shape.Kind)));
        }

        var name = Find(field.Type, owner.FullName)?.FullName ?? field.Group?.Name ?? field.Type;
        switch (name)
        {
            case ProtoNames.Decimal:
                return new ProtoFieldPlan(shape, new DataType(DataKind.Decimal)
                {
                    Precision = NumberOf(field, ProtoNames.Precision, DataType.DefaultPrecision),
                    Scale = NumberOf(field, ProtoNames.Scale, 0),
                });
            case ProtoNames.Date or ProtoNames.TimeOfDay or ProtoNames.Timestamp:
                return new ProtoFieldPlan(
                    shape, new DataType(name == ProtoNames.Date ? DataKind.Date : name == ProtoNames.TimeOfDay ? DataKind.Time : DataKind.Timestamp));
        }

        var message = Of(name);
        var isWrapper = rules.UnwrapsWrappers && message.Fields is [{ Shape: { Name: "value", IsMessage: false } }]
            && name.StartsWith("google.protobuf.", StringComparison.Ordinal);
        return new ProtoFieldPlan(shape, isWrapper ? new DataType(message.Fields[0].Type.Kind) : message.Type) { Message = message };
    }

    private DataKind KindOf(ProtoField field, ProtoKind kind) => kind switch
    {
        ProtoKind.String => DataKind.String,
        ProtoKind.Bytes => DataKind.Bytes,
        ProtoKind.Double => DataKind.Float64,
        ProtoKind.Float => DataKind.Float32,
        ProtoKind.Bool => DataKind.Boolean,
        ProtoKind.Int32 or ProtoKind.SInt32 or ProtoKind.SFixed32 => (rules.IsConnect ? ProtoNames.Find(field, ProtoNames.ConnectType) : null) switch
        {
            "int8" => DataKind.Int8,
            "int16" => DataKind.Int16,
            _ => DataKind.Int32,
        },
        _ => DataKind.Int64,
    };

    private static DataType OfEnum(ProtoEnum type) => new(DataKind.String)
    {
        Name = type.Name,
        Parameters = type.Constants.DistinctBy(constant => constant.Name)
            .Select(constant => ($"{ProtoNames.Enum}.{constant.Name}", TextOf(constant.Number))).Prepend((ProtoNames.Enum, type.Name)).ToDictionary(),
    };
}
