namespace Milena.Operations.Records.Shapes;

/// <summary>
/// The schema information for one location in a record's JSON. Shapes form a graph, because types can be recursive.
/// </summary>
internal sealed class FieldShape
{
    private FieldShape[]? _applicableShapes;

    /// <summary>
    /// Other shapes that apply at the same location: a field's type, the branches of a union, or the items of an array.
    /// </summary>
    public List<FieldShape> CoLocatedShapes { get; } = [];

    public Dictionary<string, FieldShape> Members { get; } = [];

    /// <summary>The shape of members with other names, such as the values of a map; null if there is none.</summary>
    public FieldShape? AdditionalMembers { get; set; }

    public List<string> Tags { get; } = [];

    /// <summary>
    /// Whether this is a Protobuf Any. Its type is known only from the data, so it may contain any tag.
    /// </summary>
    public bool IsAny { get; set; }

    /// <summary>Whether a JSON Schema allows a plain string here.</summary>
    public bool IsText { get; set; }

    /// <summary>
    /// Set for a decimal that is not written as a number. A Protobuf decimal has its scale in the data.
    /// </summary>
    public int? DecimalScale { get; set; }

    /// <summary>This shape and all shapes reachable through <see cref="CoLocatedShapes"/>.</summary>
    public FieldShape[] ApplicableShapes => _applicableShapes ??= CollectReachableShapes();

    private FieldShape[] CollectReachableShapes()
    {
        HashSet<FieldShape> all = [this];
        var pending = new Stack<FieldShape>([this]);
        while (pending.TryPop(out var shape))
        {
            foreach (var coLocated in shape.CoLocatedShapes)
            {
                if (all.Add(coLocated))
                {
                    pending.Push(coLocated);
                }
            }
        }

        return [.. all];
    }
}
