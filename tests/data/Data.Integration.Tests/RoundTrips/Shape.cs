namespace Milena.Data.Integration.Tests.RoundTrips;

internal enum Kind
{
    Boolean, Int8, Int16, Int32, Int64, Float, Double, Text, Bytes, Decimal, Date, Time, Timestamp, Enum,

    /// <summary>An int or a text.</summary>
    Union,
    Optional, Array, Map,

    /// <summary>
    /// A field V of the inner shape, followed by the sentinel Z (the int 7), which proves that a reader found the end
    /// of V.
    /// </summary>
    Struct,
}

/// <summary>A format-independent description of a data type.</summary>
/// <remarks>
/// Whole numbers, dates (days since 1970), times and timestamps (milliseconds) are <see cref="long"/>; decimals are
/// <c>BigDecimal</c>; arrays are <see cref="List{T}"/>; maps and structs are <see cref="Dictionary{TKey, TValue}"/> by
/// names.
/// </remarks>
internal sealed record Shape(Kind Kind, Shape? Inner = null, int Precision = 0, int Scale = 0)
{
    public static readonly Shape Int32 = new(Kind.Int32);
    public static readonly string[] Symbols = ["NONE", "RED", "dark_green"];

    public Shape Leaf => Inner?.Leaf ?? this;

    public bool IsTime => Kind is Kind.Date or Kind.Time or Kind.Timestamp;

    /// <summary>This shape and all shapes nested in it, outermost first.</summary>
    public IEnumerable<Shape> Levels => Inner is null ? [this] : Inner.Levels.Prepend(this);

    public Shape WrapIn(Kind outer) => new(outer, this);

    public static Dictionary<string, object?> StructOf(object? value) => new() { ["V"] = value, ["Z"] = 7L };

    /// <summary>Copies a value of this shape, converting each scalar with <paramref name="leaf"/>.</summary>
    public object? Map(object? value, Func<Shape, object, object> leaf) => (Kind, value) switch
    {
        (_, null) => null,
        (Kind.Optional, _) => Inner!.Map(value, leaf),
        (Kind.Array, List<object?> items) => items.ConvertAll(item => Inner!.Map(item, leaf)),
        (_, Dictionary<string, object?> members) =>
            members.ToDictionary(member => member.Key, member => GetMemberShape(member.Key).Map(member.Value, leaf)),
        _ => leaf(this, value),
    };

    public List<(Shape Shape, object Value)> LeavesOf(object? value)
    {
        var leaves = new List<(Shape, object)>();
        Map(value, (shape, leaf) =>
        {
            leaves.Add((shape, leaf));
            return leaf;
        });
        return leaves;
    }

    /// <summary>The shape of a member of this map or struct.</summary>
    public Shape GetMemberShape(string member) => Kind == Kind.Struct && member == "Z" ? Int32 : Inner!;

    public override string ToString()
    {
        if (Kind == Kind.Decimal)
        {
            return $"Decimal({Precision},{Scale})";
        }

        return Inner is null ? $"{Kind}" : $"{Kind}<{Inner}>";
    }
}
