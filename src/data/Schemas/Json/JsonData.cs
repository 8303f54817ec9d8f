namespace Milena.Schemas;

internal enum JsonKind
{
    Null,
    Boolean,
    Number,
    Text,
    Array,
    Object,
}

/// <summary>
/// A JSON value that keeps the order of its members, because that order matters in the texts that registries compare.
/// </summary>
/// <remarks>
/// If two members have the same name, the last value is kept at the position of the first, as in the programs that
/// wrote existing schemas.
/// </remarks>
internal sealed class JsonData
{
    private static readonly OrderedDictionary<string, JsonData> NoMembers = [];

    private JsonData(
        JsonKind kind,
        string text,
        IReadOnlyList<JsonData>? items = null,
        OrderedDictionary<string, JsonData>? members = null)
    {
        Kind = kind;
        Text = text;
        Items = items ?? [];
        Members = members ?? NoMembers;
    }

    public static JsonData Null { get; } = new(JsonKind.Null, "null");

    public static JsonData True { get; } = new(JsonKind.Boolean, "true");

    public static JsonData False { get; } = new(JsonKind.Boolean, "false");

    public JsonKind Kind { get; }

    /// <summary>A string's characters; a number, true, false and null as JSON writes them.</summary>
    public string Text { get; }

    public IReadOnlyList<JsonData> Items { get; }

    public OrderedDictionary<string, JsonData> Members { get; }

    public bool IsTrue => Kind == JsonKind.Boolean && Text == "true";

    public bool IsFalse => Kind == JsonKind.Boolean && Text == "false";

    /// <summary>A member of an object; null if it is missing or this value is not an object.</summary>
    public JsonData? this[string member] => Members.GetValueOrDefault(member);

    public static JsonData OfText(string text) => new(JsonKind.Text, text);

    public static JsonData OfNumber(string text) => new(JsonKind.Number, text);

    public static JsonData OfItems(IReadOnlyList<JsonData> items) => new(JsonKind.Array, "", items);

    public static JsonData OfMembers(OrderedDictionary<string, JsonData> members) =>
        new(JsonKind.Object, "", members: members);

    /// <summary>The value of a string member; null if it is missing or not a string.</summary>
    public string? TextOf(string member) => this[member] is { Kind: JsonKind.Text } value ? value.Text : null;
}
