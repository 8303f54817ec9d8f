using System.Globalization;
using Milena.Connect.Api;
using Milena.Schemas;

namespace Milena.Connect.Runtime;

/// <summary>What a field holds, for Connect.</summary>
internal enum ProtoContent
{
    /// <summary>A number, a boolean or a constant of an enum.</summary>
    Scalar,
    Text,
    Bytes,
    Struct,
    Map,

    /// <summary>A message that holds one value and stands for it.</summary>
    Wrapper,
    Decimal,
    Date,
    TimeOfDay,
    Timestamp,
}

/// <summary>How a Protobuf field maps to a struct's field, and back.</summary>
/// <param name="Schema">The schema of a single value.</param>
/// <param name="Union">The field of the struct that stands for the oneof to which this one belongs; null for none.</param>
internal sealed record ProtoFieldPlan(ProtoFieldShape Shape, ProtoContent Content, Schema Schema, string? Union = null)
{
    public string Name => Shape.Name;

    /// <summary>The schema of the struct's field. It includes the field number, and is an array for a repeated field.</summary>
    public Schema FieldSchema { get; init; } = Schema;

    public bool IsList => Shape.IsRepeated && !Shape.IsMap;

    /// <summary>The plan of the nested message, for a struct.</summary>
    public ProtoMessagePlan? Message { get; init; }

    /// <summary>The plan of a map's keys.</summary>
    public ProtoFieldPlan? Key { get; init; }

    /// <summary>The plan of a map's values, or of the value in a wrapper.</summary>
    public ProtoFieldPlan? Value { get; init; }
}

/// <param name="Fields">In the order of their numbers.</param>
internal sealed record ProtoMessagePlan(Schema Schema, IReadOnlyList<ProtoFieldPlan> Fields)
{
    private readonly Dictionary<int, int> _positions = Fields.Select((field, i) => (field.Shape.Number, i)).ToDictionary();

    public int Find(int number) => _positions.GetValueOrDefault(number, -1);
}

/// <summary>Finds Connect's schemas of messages.</summary>
internal sealed class ProtoPlans(ProtobufSchema schema, ProtoOptionals optionals, bool isEnhanced)
{
    private readonly SchemaNesting<string, ProtoMessagePlan> _nesting = new("Protobuf");

    /// <param name="name">The full name of a message.</param>
    /// <exception cref="DataException">Connect has no such type.</exception>
    public ProtoMessagePlan Of(string name) => _nesting.Find(name, name, () => Make(name));

    private ProtoMessagePlan Make(string name)
    {
        var type = Find(name, null);
        var shape = schema.Shapes.Find(name);
        if (type?.Message is not { } message || shape is null)
        {
            throw new DataException($"Of the message {name} only the name is known.");
        }

        var plans = message.Fields.Select(field => WithField(OfField(type, field, shape.Find(field.Number)!)))
            .Concat(
                message.OneOfs.SelectMany(
                    (union, i) =>
                        union.Fields.Select(field => WithField(OfField(type, field, shape.Find(field.Number)!) with { Union = UnionOf(union, i) }))))
            .OrderBy(plan => plan.Shape.Number).ToList();
        var unions = message.OneOfs.Select((union, i) => new Field(
            UnionOf(union, i),
            Schema.OfStruct(
                ProtoNames.Union + union.Name,
                [.. plans.Where(plan => plan.Union == UnionOf(union, i)).Select(plan => new Field(plan.Name, plan.FieldSchema))]).Optional()));
        return new ProtoMessagePlan(
            Schema.OfStruct(
                isEnhanced ? type.FullName : message.Name,
                [.. unions, .. plans.Where(plan => plan.Union is null).Select(plan => new Field(plan.Name, plan.FieldSchema))]),
            plans);
    }

    private static string UnionOf(ProtoOneOf union, int index) => $"{union.Name}_{index.ToString(CultureInfo.InvariantCulture)}";

    /// <summary>Well-known types use each other without importing them.</summary>
    private ProtoType? Find(string name, string? scope) => schema.Types.Find(name, scope) ?? ProtoDescriptors.WellKnownTypes.Find(name, null);

    /// <summary>Adds the schema of the struct's field. If optional fields are not marked, every field is optional.</summary>
    private ProtoFieldPlan WithField(ProtoFieldPlan plan) => plan with
    {
        FieldSchema = (plan.IsList ? Schema.OfArray(plan.Schema) : plan.Schema) with
        {
            IsOptional = optionals == ProtoOptionals.Unmarked || plan.Shape.HasPresence,
            Parameters = new Dictionary<string, string>(plan.IsList ? [] : plan.Schema.Parameters)
            {
                [ProtoNames.Tag] = plan.Shape.Number.ToString(CultureInfo.InvariantCulture)
            },
        },
    };

    private ProtoFieldPlan OfField(ProtoType owner, ProtoField field, ProtoFieldShape shape)
    {
        if (!shape.IsMap)
        {
            return OfValue(owner, field, shape);
        }

        var key = OfValue(owner, new ProtoField(null, field.KeyType!, "key", 1, []), shape.Message!.Find(1)!);
        var value = OfValue(owner, new ProtoField(null, field.Type, "value", 2, []), shape.Message.Find(2)!);
        return new ProtoFieldPlan(shape, ProtoContent.Map, Schema.OfMap(key.Schema, value.Schema)) { Key = key, Value = value };
    }

    private ProtoFieldPlan OfValue(ProtoType owner, ProtoField field, ProtoFieldShape shape)
    {
        switch (shape.Kind)
        {
            case ProtoKind.String:
                return new ProtoFieldPlan(shape, ProtoContent.Text, Schema.String);
            case ProtoKind.Bytes:
                return new ProtoFieldPlan(shape, ProtoContent.Bytes, Schema.Bytes);
            case ProtoKind.Enum:
                return new ProtoFieldPlan(shape, ProtoContent.Scalar, OfEnum(Find(field.Type, owner.FullName)!.Enum!));
            case < ProtoKind.Enum:
                return new ProtoFieldPlan(shape, ProtoContent.Scalar, shape.Kind switch
                {
                    ProtoKind.Double => Schema.Float64,
                    ProtoKind.Float => Schema.Float32,
                    ProtoKind.Bool => Schema.Boolean,
                    ProtoKind.Int32 or ProtoKind.SInt32 or ProtoKind.SFixed32 =>
                        ProtoNames.Find(field, ProtoNames.ConnectType) switch { "int8" => Schema.Int8, "int16" => Schema.Int16, _ => Schema.Int32 },
                    _ => Schema.Int64,
                });
        }

        var name = Find(field.Type, owner.FullName)?.FullName ?? field.Group?.Name ?? field.Type;
        switch (name)
        {
            case ProtoNames.Decimal:
                var scale = int.TryParse(ProtoNames.Find(field, ProtoNames.Scale), CultureInfo.InvariantCulture, out var given) ? given : 0;
                return new ProtoFieldPlan(shape, ProtoContent.Decimal, LogicalTypes.DecimalSchema(scale));
            case ProtoNames.Date:
                return new ProtoFieldPlan(shape, ProtoContent.Date, LogicalTypes.DateSchema);
            case ProtoNames.TimeOfDay:
                return new ProtoFieldPlan(shape, ProtoContent.TimeOfDay, LogicalTypes.TimeSchema);
            case ProtoNames.Timestamp:
                return new ProtoFieldPlan(shape, ProtoContent.Timestamp, LogicalTypes.TimestampSchema);
        }

        var message = Of(name);
        return optionals == ProtoOptionals.Wrapped && message.Fields is [{ Name: "value", Content: <= ProtoContent.Bytes } value]
            && name.StartsWith("google.protobuf.", StringComparison.Ordinal)
            ? new ProtoFieldPlan(shape, ProtoContent.Wrapper, value.Schema) { Value = value }
            : new ProtoFieldPlan(shape, ProtoContent.Struct, message.Schema) { Message = message };
    }

    private static Schema OfEnum(ProtoEnum type)
    {
        var parameters = new Dictionary<string, string> { [ProtoNames.Enum] = type.Name };
        foreach (var constant in type.Constants)
        {
            parameters[$"{ProtoNames.Enum}.{constant.Name}"] = constant.Number.ToString(CultureInfo.InvariantCulture);
        }

        return Schema.String with { Name = type.Name, Parameters = parameters };
    }
}
