using Milena.Schemas;

namespace Milena.Operations.Schemas.Outlines;

/// <summary>Reads Avro's records for a <see cref="SchemaOutline"/>.</summary>
internal static class AvroOutline
{
    public static List<OutlineType> TypesIn(AvroType type) =>
    [
        .. FindLeafTypes(type).Where(leaf => leaf.Kind == AvroKind.Record)
            .Select(record => new OutlineType(record.BranchName, record, record.Fields.Select(CreateField))),
    ];

    private static OutlineField CreateField(AvroField field) => new(field.Name, FormatTypeName(field.Type))
    {
        IsRequired = field.Default is null && !IsNullable(field.Type),
        Default = field.Default is { } value ? JsonSchema.ToJsonText(value) : null,
        Description = field.Doc ?? field.Type.Doc,
        Symbols = [.. FindLeafTypes(field.Type).SelectMany(leaf => leaf.Symbols)],
        Nested = TypesIn(field.Type),
    };

    private static bool IsNullable(AvroType type) =>
        type.Kind == AvroKind.Null || (type.Kind == AvroKind.Union && type.Parts.Any(IsNullable));

    private static IEnumerable<AvroType> FindLeafTypes(AvroType type) =>
        type.Parts.Count == 0 ? [type] : type.Parts.SelectMany(FindLeafTypes).Distinct();

    private static string FormatTypeName(AvroType type) => type switch
    {
        { Kind: AvroKind.Union } => string.Join(" | ", type.Parts.Select(FormatTypeName)),
        { Kind: AvroKind.Array or AvroKind.Map } => $"{type.KindName}<{FormatTypeName(type.Parts[0])}>",
        { LogicalType: "decimal" } => $"decimal({type.NumberOf("precision")}, {type.NumberOf("scale") ?? 0})",
        { LogicalType: { } logical } => $"{type.KindName} ({logical})",
        { Kind: AvroKind.Fixed } => $"fixed({type.Size})",
        _ => type.BranchName,
    };
}
