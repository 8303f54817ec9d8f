namespace Milena.Schemas;

/// <summary>
/// The value of an option: a string, a word such as a number or an enum's constant, an object, or a list.
/// </summary>
internal sealed record ProtoValue(
    string? Text = null, string? Word = null,
    IReadOnlyList<(string Name, ProtoValue Value)>? Members = null,
    IReadOnlyList<ProtoValue>? Items = null);

/// <param name="Name">The name with its parentheses and subfields, as in <c>(my.option).field</c>.</param>
internal sealed record ProtoOption(string Name, ProtoValue Value);

/// <param name="Label">required, optional or repeated; null for none.</param>
/// <param name="Type">
/// The type as written: a scalar type, or the name of a message or enum. For a map, the type of its values.
/// </param>
/// <param name="KeyType">The type of a map's keys; null for other fields.</param>
/// <param name="Group">The message of a group, which is a field and a nested message in one.</param>
internal sealed record ProtoField(
    string? Label,
    string Type,
    string Name,
    int Number,
    IReadOnlyList<ProtoOption> Options,
    string? KeyType = null,
    ProtoMessage? Group = null);

internal sealed record ProtoOneOf(string Name, IReadOnlyList<ProtoField> Fields, IReadOnlyList<ProtoOption> Options);

/// <summary>A range of numbers (both ends included) or a name, which is reserved or left to extensions.</summary>
/// <param name="IsWrittenOut">
/// Whether the range was written with <c>to</c>. The canonical text keeps that form even for <c>5 to 5</c>.
/// </param>
internal sealed record ProtoRange(int From, int To, string? Name = null, bool IsWrittenOut = false)
{
    /// <summary>The highest field number, which the keyword <c>max</c> means in a message.</summary>
    public const int MaxNumber = 536_870_911;
}

internal sealed record ProtoConstant(string Name, int Number, IReadOnlyList<ProtoOption> Options);

internal sealed record ProtoEnum(
    string Name,
    IReadOnlyList<ProtoConstant> Constants,
    IReadOnlyList<IReadOnlyList<ProtoRange>> Reserved,
    IReadOnlyList<ProtoOption> Options);

internal sealed record ProtoExtend(string Type, IReadOnlyList<ProtoField> Fields);

internal sealed record ProtoRpc(
    string Name,
    string Request,
    bool RequestStreams,
    string Response,
    bool ResponseStreams,
    IReadOnlyList<ProtoOption> Options);

internal sealed record ProtoService(string Name, IReadOnlyList<ProtoRpc> Rpcs, IReadOnlyList<ProtoOption> Options);

/// <summary>
/// A message, or the content of a whole file, which holds messages and enums in the same way. Compared by reference.
/// </summary>
internal sealed class ProtoMessage(string name)
{
    public string Name { get; } = name;

    public List<ProtoField> Fields { get; } = [];

    public List<ProtoOneOf> OneOfs { get; } = [];

    public List<ProtoMessage> Messages { get; } = [];

    public List<ProtoEnum> Enums { get; } = [];

    public List<IReadOnlyList<ProtoRange>> Reserved { get; } = [];

    public List<(IReadOnlyList<ProtoRange> Ranges, IReadOnlyList<ProtoOption> Options)> Extensions { get; } = [];

    public List<ProtoExtend> Extends { get; } = [];

    public List<ProtoOption> Options { get; } = [];

    public IEnumerable<ProtoField> AllFields => Fields.Concat(OneOfs.SelectMany(oneOf => oneOf.Fields));

    /// <summary>The nested messages, followed by the messages that group fields declare.</summary>
    public IEnumerable<ProtoMessage> MessagesAndGroups =>
        Messages.Concat(AllFields.Select(member => member.Group).OfType<ProtoMessage>());
}

internal sealed class ProtoFile
{
    /// <summary>
    /// proto2, proto3, or an edition such as 2023; null if the file does not declare one, which means proto2.
    /// </summary>
    public string? Syntax { get; set; }

    public string? Package { get; set; }

    /// <summary>The imported files. The kind is "public", "weak" or null.</summary>
    public List<(string File, string? Kind)> Imports { get; } = [];

    public ProtoMessage Content { get; } = new("");

    public List<ProtoService> Services { get; } = [];

    public bool IsEdition => Syntax is { Length: > 0 } && char.IsAsciiDigit(Syntax[0]);
}
