using System.Text.Json;

namespace Milena.Schemas;

/// <summary>
/// The type of a Protobuf field. Code relies on the order: scalars, then strings and bytes, then messages.
/// </summary>
internal enum ProtoKind
{
    Double,
    Float,
    Int32,
    Int64,
    UInt32,
    UInt64,
    SInt32,
    SInt64,
    Fixed32,
    Fixed64,
    SFixed32,
    SFixed64,
    Bool,
    Enum,
    String,
    Bytes,
    Message,

    /// <summary>A message that is enclosed by two tags instead of having a length prefix.</summary>
    Group,
}

/// <summary>The wire type: the lowest three bits of a tag.</summary>
internal enum ProtoWire
{
    Varint = 0,
    Fixed64 = 1,
    Length = 2,
    StartGroup = 3,
    EndGroup = 4,
    Fixed32 = 5,
}

/// <summary>The JSON form of a message. Some well-known types are not written as an object of their fields.</summary>
internal enum ProtoForm
{
    Fields,

    /// <summary>The JSON is that of the only field: Struct, ListValue, and the wrappers of scalars.</summary>
    OnlyField,

    /// <summary>The JSON is that of the field that is set: google.protobuf.Value.</summary>
    AnyJson,
    Any,
    Timestamp,
    Duration,
    FieldMask,
}

/// <summary>What a codec needs to know about a field.</summary>
internal sealed record ProtoFieldShape(string Name, JsonEncodedText JsonName, int Number, ProtoKind Kind)
{
    /// <summary>The shape of a message or group, or of a map's entry; null if the type is unknown.</summary>
    public ProtoShape? Message { get; init; }

    public ProtoEnumShape? Enum { get; init; }

    /// <summary>True for maps too.</summary>
    public bool IsRepeated { get; init; }

    public bool IsMap { get; init; }

    public bool IsPacked { get; init; }

    public bool IsRequired { get; init; }

    /// <summary>
    /// Whether the field distinguishes 0 and the empty string from a missing value. If so, these values are written.
    /// </summary>
    public bool HasPresence { get; init; }

    /// <summary>Whether JSON shows the field's default if the data lacks the field.</summary>
    public bool ShowsDefault { get; init; }

    /// <summary>Which oneof of its message the field belongs to; -1 for none.</summary>
    public int OneOf { get; init; } = -1;

    /// <summary>
    /// The default of a number, boolean or enum, as its bits on the wire. Strings and bytes have their default in
    /// <c>DefaultText</c>.
    /// </summary>
    public ulong Default { get; init; }

    public string DefaultText { get; init; } = "";

    /// <summary>The tags that the schema gives the field with <c>(confluent.field_meta).tags</c>.</summary>
    public IReadOnlyList<string> Tags { get; init; } = [];

    /// <summary>The conditions in <c>(confluent.field_meta).rules</c>.</summary>
    public IReadOnlyList<FieldRule> Rules { get; init; } = [];

    /// <summary>The index among the fields of the message, sorted by number.</summary>
    public int Position { get; init; }

    /// <summary>The index among the required fields; -1 for other fields.</summary>
    public int RequiredIndex { get; set; } = -1;

    public bool IsMessage => Kind >= ProtoKind.Message;

    public bool IsScalar => Kind <= ProtoKind.Enum;

    /// <summary>Whether null in JSON is a value of the field, rather than meaning that the field is absent.</summary>
    public bool AcceptsNull => Enum?.IsNull == true || Message?.Form == ProtoForm.AnyJson;

    public ProtoWire Wire => Kind switch
    {
        ProtoKind.Double or ProtoKind.Fixed64 or ProtoKind.SFixed64 => ProtoWire.Fixed64,
        ProtoKind.Float or ProtoKind.Fixed32 or ProtoKind.SFixed32 => ProtoWire.Fixed32,
        ProtoKind.Group => ProtoWire.StartGroup,
        > ProtoKind.Enum => ProtoWire.Length,
        _ => ProtoWire.Varint,
    };

    /// <summary>
    /// Whether the field can have this wire type. Data with another wire type is treated as an unknown field.
    /// </summary>
    public bool Accepts(ProtoWire wire) => wire == Wire || IsPackedEncoding(wire);

    private bool IsPackedEncoding(ProtoWire wire) => wire == ProtoWire.Length && IsRepeated && IsScalar;
}

internal sealed class ProtoEnumShape(string name, ProtoEnum type)
{
    private readonly Dictionary<int, string> _names =
        type.Constants.DistinctBy(constant => constant.Number)
            .ToDictionary(constant => constant.Number, constant => constant.Name);
    private readonly Dictionary<string, int> _numbers =
        type.Constants.DistinctBy(constant => constant.Name)
            .ToDictionary(constant => constant.Name, constant => constant.Number);

    public string Name { get; } = name;

    /// <summary>Whether this is <c>google.protobuf.NullValue</c>, whose only constant maps to JSON null.</summary>
    public bool IsNull { get; } = name == "google.protobuf.NullValue";

    public int FirstNumber { get; } = type.Constants.Count > 0 ? type.Constants[0].Number : 0;

    /// <summary>The constants, in the order of the schema.</summary>
    public IReadOnlyCollection<string> Names => _numbers.Keys;

    public string? FindName(int number) => _names.GetValueOrDefault(number);

    public bool TryFind(string constant, out int number) => _numbers.TryGetValue(constant, out number);
}

/// <summary>
/// What a codec needs to know about a message. The fields are resolved lazily, because a message may contain itself.
/// </summary>
internal sealed class ProtoShape
{
    /// <summary>Fields with numbers below this are looked up in an array.</summary>
    private const int SmallNumberLimit = 128;

    private readonly Lazy<Content> _content;

    public ProtoShape(string name, ProtoForm form, Func<IEnumerable<ProtoFieldShape>> fields)
    {
        Name = name;
        Form = form;
        _content = new Lazy<Content>(() => new Content(AssignPositions(fields())));
    }

    public string Name { get; }

    public ProtoForm Form { get; }

    /// <summary>The conditions in <c>(confluent.message_meta).rules</c>.</summary>
    public IReadOnlyList<FieldRule> Rules { get; init; } = [];

    /// <summary>The fields sorted by number, which is the order in which they are written.</summary>
    public ProtoFieldShape[] Fields => _content.Value.Fields;

    /// <summary>The fields that JSON always shows, and the required fields.</summary>
    public ProtoFieldShape[] AlwaysWrittenFields => _content.Value.AlwaysWrittenFields;

    public ProtoFieldShape[] RequiredFields => _content.Value.RequiredFields;

    public bool HasOneOfs => _content.Value.HasOneOfs;

    public ProtoFieldShape? Find(int number)
    {
        var content = _content.Value;
        if (number < SmallNumberLimit)
        {
            return content.BySmallNumber[number];
        }

        return content.ByLargeNumber.GetValueOrDefault(number);
    }

    /// <summary>The position of a field by its name in JSON or in the schema; -1 if there is no such field.</summary>
    public int Find(string name) => _content.Value.ByName.GetValueOrDefault(name, -1);

    private static ProtoFieldShape[] AssignPositions(IEnumerable<ProtoFieldShape> fields) =>
        [.. fields.OrderBy(field => field.Number).Select((field, i) => field with { Position = i })];

    private sealed class Content
    {
        public Content(ProtoFieldShape[] fields)
        {
            Fields = fields;
            RequiredFields = [.. fields.Where(field => field.IsRequired)];
            for (var i = 0; i < RequiredFields.Length; i++)
            {
                RequiredFields[i].RequiredIndex = i;
            }

            AlwaysWrittenFields = [.. fields.Where(field => field.IsRequired || field.ShowsDefault)];
            HasOneOfs = fields.Any(field => field.OneOf >= 0);
            foreach (var field in fields)
            {
                if (field.Number is > 0 and < SmallNumberLimit)
                {
                    BySmallNumber[field.Number] ??= field;
                }
                else
                {
                    ByLargeNumber.TryAdd(field.Number, field);
                }

                ByName.TryAdd(field.JsonName.ToString(), field.Position);
            }

            // Schema names are added last, so that a JSON name wins if the two collide.
            foreach (var field in fields)
            {
                ByName.TryAdd(field.Name, field.Position);
            }
        }

        public ProtoFieldShape[] Fields { get; }

        public ProtoFieldShape[] AlwaysWrittenFields { get; }

        public ProtoFieldShape[] RequiredFields { get; }

        public bool HasOneOfs { get; }

        public ProtoFieldShape?[] BySmallNumber { get; } = new ProtoFieldShape?[SmallNumberLimit];

        public Dictionary<int, ProtoFieldShape> ByLargeNumber { get; } = [];

        public Dictionary<string, int> ByName { get; } = [];
    }
}
