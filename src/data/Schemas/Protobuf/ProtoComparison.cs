using System.Globalization;

namespace Milena.Schemas;

/// <summary>Finds the reasons why data of one <c>.proto</c> file cannot be read with another, by the rules of Confluent's registry.</summary>
/// <remarks>
/// Fields are compared by number, because the data does not contain names. Messages are compared by name, even if no field uses them, because a
/// record may be any message of the file.
/// </remarks>
internal sealed class ProtoComparison(
    ProtoFile readerFile, ProtoTypes readerTypes, ProtoFile writerFile, ProtoTypes writerTypes, ReadingCheck check)
    : Comparison<ProtoMessage>("#/")
{
    private readonly Dictionary<ProtoMessage, string> _scopes = new(ReferenceEqualityComparer.Instance);

    public IReadOnlyList<string> FindProblems()
    {
        _scopes[readerFile.Content] = readerFile.Package ?? "";
        _scopes[writerFile.Content] = writerFile.Package ?? "";
        return FindProblems(readerFile.Content, writerFile.Content);
    }

    protected override int StepsOf(ProtoMessage reader, ProtoMessage writer) => reader.Fields.Count + writer.Fields.Count;

    protected override bool Compare(ProtoMessage reader, ProtoMessage writer)
    {
        var reads = reader != readerFile.Content || readerFile.Package == writerFile.Package
            || Fail(
                "PACKAGE_CHANGED",
                path => $"The {check.Reader} schema names another package than the {check.Writer} one (at '{path}')");
        return reads & ReadsFields(reader, writer) & ReadsOneOfs(reader, writer) & ReadsMessages(reader, writer);
    }

    private bool ReadsMessages(ProtoMessage reader, ProtoMessage writer)
    {
        var messages = reader.Messages.DistinctBy(message => message.Name).ToDictionary(message => message.Name);
        return All(writer.Messages, (old, _) => Within(old.Name, () =>
        {
            if (!messages.TryGetValue(old.Name, out var message))
            {
                return Fail(
                    "MESSAGE_REMOVED",
                    path => $"The message at path '{path}' of the {check.Writer} schema is absent from the {check.Reader} one");
            }

            _scopes[message] = ProtoTypes.Within(_scopes[reader], message.Name);
            _scopes[old] = ProtoTypes.Within(_scopes[writer], old.Name);
            return Reads(message, old);
        }));
    }

    /// <summary>Fields that could be set together in the writer's schema must not exclude each other in the reader's.</summary>
    private bool ReadsOneOfs(ProtoMessage reader, ProtoMessage writer)
    {
        var previous = writer.Fields.Select(field => field.Number).ToHashSet();
        var oldOneOfs = writer.OneOfs.SelectMany(oneOf => oneOf.Fields.Select(field => (field.Number, oneOf)))
            .DistinctBy(member => member.Number).ToDictionary();
        return All(reader.OneOfs, (oneOf, _) => Within(oneOf.Name, () =>
        {
            var moved = oneOf.Fields.Count(field => previous.Contains(field.Number));
            var origins = moved + oneOf.Fields.Select(field => oldOneOfs.GetValueOrDefault(field.Number)).OfType<ProtoOneOf>().Distinct().Count();
            return origins <= 1 || (moved > 1
                ? Fail("MULTIPLE_FIELDS_MOVED_TO_ONEOF", path =>
                    $"The oneof at path '{path}' of the {check.Reader} schema gathers fields that the {check.Writer} one may set together, so all "
                        + "but one would be lost")
                : Fail("FIELD_MOVED_TO_EXISTING_ONEOF", path =>
                    $"The oneof at path '{path}' of the {check.Reader} schema takes in a field that the {check.Writer} one may set beside it, so one "
                        + "value would be lost"));
        }));
    }

    private bool ReadsFields(ProtoMessage reader, ProtoMessage writer)
    {
        var current = ByNumber(reader);
        var previous = ByNumber(writer);
        // Removing a oneof with all its fields is as compatible as removing a field.
        var names = reader.OneOfs.Select(oneOf => oneOf.Name).ToHashSet();
        var partlyRemoved = writer.OneOfs
            .Where(oneOf => names.Contains(oneOf.Name) || oneOf.Fields.Any(field => current.ContainsKey(field.Number))).ToHashSet();
        return All(previous.Keys.Union(current.Keys).Order().ToList(), (number, _) =>
        {
            var (field, oneOf) = current.GetValueOrDefault(number);
            var (old, oldOneOf) = previous.GetValueOrDefault(number);
            return WithinField(oneOf ?? (field == null ? oldOneOf : null), number, () =>
                field == null ? (oldOneOf != null
                    ? !partlyRemoved.Contains(oldOneOf)
                        || Fail(
                            "ONEOF_FIELD_REMOVED",
                            path =>
                                $"The field at path '{path}' of the {check.Writer} schema is absent from its oneof in the {check.Reader} one")
                    : old!.Label != "required"
                        || Fail(
                            "REQUIRED_FIELD_REMOVED",
                            path =>
                                $"The field at path '{path}' is required by the {check.Writer} schema and absent from the {check.Reader} one"))
                : old == null ? field.Label != "required"
                    || Fail(
                        "REQUIRED_FIELD_ADDED",
                        path =>
                            $"The field at path '{path}' is required by the {check.Reader} schema, and data of the {check.Writer} one lacks it")
                : ReadsField(new Use(field, _scopes[reader]), new Use(old, _scopes[writer])));
        });

        static Dictionary<int, (ProtoField Field, ProtoOneOf? OneOf)> ByNumber(ProtoMessage message) =>
            message.Fields.Select(field => (field, (ProtoOneOf?)null))
                .Concat(message.OneOfs.SelectMany(oneOf => oneOf.Fields.Select(field => (field, (ProtoOneOf?)oneOf))))
                .DistinctBy(member => member.field.Number).ToDictionary(member => member.field.Number);
    }

    private bool WithinField(ProtoOneOf? oneOf, int number, Func<bool> compare)
    {
        var step = number.ToString(CultureInfo.InvariantCulture);
        return oneOf == null ? Within(step, compare) : Within(oneOf.Name, () => Within(step, compare));
    }

    private bool ReadsField(Use reader, Use writer)
    {
        if ((reader.Field.KeyType == null) != (writer.Field.KeyType == null))
        {
            return KindChanged();
        }

        return reader.Field.KeyType == null
            ? ReadsType(reader, writer, reader.Field.Label, writer.Field.Label)
            : ReadsType(
                reader with { Field = reader.Field with { Type = reader.Field.KeyType } },
                writer with { Field = writer.Field with { Type = writer.Field.KeyType! } },
                null, null)
                & ReadsType(reader, writer, null, null);
    }

    private bool ReadsType(Use reader, Use writer, string? label, string? oldLabel)
    {
        var type = readerTypes.Find(reader.Field.Type, reader.Scope);
        var old = writerTypes.Find(writer.Field.Type, writer.Scope);
        var kind = WireKindOf(reader.Field.Type, type);
        var oldKind = WireKindOf(writer.Field.Type, old);
        if ((kind == null) != (oldKind == null))
        {
            return KindChanged();
        }

        if (kind != null)
        {
            return kind != oldKind
                ? Fail("FIELD_SCALAR_KIND_CHANGED", path =>
                    $"The scalar at path '{path}' is encoded in one way by the {check.Reader} schema and in another by the {check.Writer} one")
                : label == null || oldLabel == null || label == oldLabel || kind == "text"
                    || Fail("FIELD_NUMERIC_LABEL_CHANGED", path =>
                        $"The number at path '{path}' is repeated in only one of the {check.Reader} and {check.Writer} schemas");
        }

        if ((type?.LocalName ?? reader.Field.Type) != (old?.LocalName ?? writer.Field.Type))
        {
            return TypeChanged();
        }

        // Messages that the two files declare themselves are compared at their declarations, not here.
        if (type?.Message == null || old?.Message == null || (readerTypes.IsOwn(type) && writerTypes.IsOwn(old)))
        {
            return true;
        }

        _scopes[type.Message] = type.FullName;
        _scopes[old.Message] = old.FullName;
        return Reads(type.Message, old.Message) || TypeChanged();
    }

    /// <summary>Groups the scalar types that have the same encoding; null for messages.</summary>
    private static string? WireKindOf(string name, ProtoType? type) => name switch
    {
        _ when type?.Enum != null => "number",
        "int32" or "int64" or "uint32" or "uint64" or "bool" => "number",
        "sint32" or "sint64" => "signed",
        "string" or "bytes" => "text",
        "fixed32" or "sfixed32" => "fixed32",
        "fixed64" or "sfixed64" => "fixed64",
        "float" or "double" => name,
        _ => null,
    };

    private bool KindChanged() => Fail(
        "FIELD_KIND_CHANGED",
        path => $"At path '{path}', the {check.Reader} schema has another kind of field than the {check.Writer} one");

    private bool TypeChanged() =>
        Fail(
            "FIELD_NAMED_TYPE_CHANGED",
            path => $"The field at path '{path}' holds another message in the {check.Reader} schema than in the {check.Writer} one");

    private bool Fail(string type, Func<string, string> describe) => Fail(path => $"{{errorType:\"{type}\", description:\"{describe(path)}\"}}");

    /// <summary>A field and the full name of its message, which is the scope in which the field's type is looked up.</summary>
    private sealed record Use(ProtoField Field, string Scope);
}
