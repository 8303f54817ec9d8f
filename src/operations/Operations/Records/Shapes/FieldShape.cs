namespace Milena.Operations.Records.Shapes;

/// <summary>
/// What a schema says about one place in the JSON of a record. Shapes form a graph, because a type may contain itself.
/// </summary>
internal sealed class FieldShape
{
    private FieldShape[]? _all;

    /// <summary>
    /// The shapes that can hold at the same place: a field's type, the branches of a union, the items of an array.
    /// </summary>
    public List<FieldShape> Same { get; } = [];

    public Dictionary<string, FieldShape> Members { get; } = [];

    /// <summary>The shape of members with other names, such as the values of a map; null if there is none.</summary>
    public FieldShape? Others { get; set; }

    public List<string> Tags { get; } = [];

    /// <summary>Whether only the data says what is here, so that its fields can have any tag.</summary>
    public bool IsAny { get; set; }

    /// <summary>Whether a JSON Schema allows a plain string here.</summary>
    public bool IsText { get; set; }

    /// <summary>
    /// Set for a decimal that is not written as a number. A Protobuf decimal has its scale in the data.
    /// </summary>
    public int? DecimalScale { get; set; }

    /// <summary>This shape, and all that <see cref="Same"/> leads to.</summary>
    public FieldShape[] All => _all ??= CollectReachableShapes();

    private FieldShape[] CollectReachableShapes()
    {
        HashSet<FieldShape> all = [this];
        var pending = new Stack<FieldShape>([this]);
        while (pending.TryPop(out var shape))
        {
            foreach (var same in shape.Same)
            {
                if (all.Add(same))
                {
                    pending.Push(same);
                }
            }
        }

        return [.. all];
    }
}
