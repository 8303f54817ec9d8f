namespace Milena.Schemas;

/// <summary>How a field of a message maps to a field of a struct.</summary>
/// <param name="Type">
/// The type of a single value, even if the field is repeated. For a map it is the type of the map.
/// </param>
internal sealed record ProtoFieldPlan(ProtoFieldShape Shape, DataType Type)
{
    /// <summary>
    /// The message that the field holds: a struct, the entry of a map, or a wrapper around one value.
    /// </summary>
    public ProtoMessagePlan? Message { get; init; }

    /// <summary>The position of the value in the struct.</summary>
    public int Place { get; init; }

    /// <summary>
    /// For a member of a oneof, its index within the oneof's struct, which is at <see cref="Place"/>; otherwise -1.
    /// </summary>
    public int Member { get; init; } = -1;

    public bool IsMap => Type.Kind == DataKind.Map;

    public bool IsList => Shape.IsRepeated && !IsMap;

    public bool IsWrapper => Message is not null && Type.Kind is not (DataKind.Struct or DataKind.Map);
}

/// <param name="Fields">The fields, sorted by number.</param>
internal sealed record ProtoMessagePlan(DataType Type, ProtoFieldPlan[] Fields)
{
    private readonly Dictionary<int, ProtoFieldPlan> _byNumber = Fields.ToDictionary(field => field.Shape.Number);

    public ProtoFieldPlan? Find(int number) => _byNumber.GetValueOrDefault(number);
}
