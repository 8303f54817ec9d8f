using System.Globalization;

namespace Milena.Schemas;

/// <summary>
/// Finds the reasons why data of one <c>.proto</c> file cannot be read with another, by the rules of Confluent's
/// registry.
/// </summary>
/// <remarks>
/// Fields are compared by number, because the data does not contain names. Messages are compared by name, even if no
/// field uses them, because a record may be any message of the file.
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

    protected override int StepsOf(ProtoMessage reader, ProtoMessage writer) =>
        reader.Fields.Count + writer.Fields.Count;

    protected override bool Compare(ProtoMessage reader, ProtoMessage writer)
    {
        var isReadable = true;
        var isFileLevel = reader == readerFile.Content;
        if (isFileLevel && readerFile.Package != writerFile.Package)
        {
            isReadable = ReportChange(
                "PACKAGE_CHANGED",
                path => $"The {check.Reader} schema names another package than the {check.Writer} one (at '{path}')");
        }

        // Every check runs, so that all problems are reported.
        isReadable &= CheckFields(reader, writer);
        isReadable &= CheckOneOfs(reader, writer);
        isReadable &= CheckNestedMessages(reader, writer);
        return isReadable;
    }

    private bool CheckNestedMessages(ProtoMessage reader, ProtoMessage writer)
    {
        var readerMessages = reader.Messages.DistinctBy(message => message.Name).ToDictionary(message => message.Name);
        var isReadable = true;
        foreach (var writerMessage in writer.Messages)
        {
            isReadable &= CheckAtPath(writerMessage.Name, () => CheckNestedMessage(writerMessage));
        }

        return isReadable;

        bool CheckNestedMessage(ProtoMessage writerMessage)
        {
            if (!readerMessages.TryGetValue(writerMessage.Name, out var readerMessage))
            {
                return ReportChange(
                    "MESSAGE_REMOVED",
                    path => $"The message at path '{path}' of the {check.Writer} schema is absent from the {check.Reader} one");
            }

            _scopes[readerMessage] = ProtoTypes.QualifyName(_scopes[reader], readerMessage.Name);
            _scopes[writerMessage] = ProtoTypes.QualifyName(_scopes[writer], writerMessage.Name);
            return CheckReadable(readerMessage, writerMessage);
        }
    }

    /// <summary>
    /// Fields that could be set together in the writer's schema must not exclude each other in the reader's.
    /// </summary>
    private bool CheckOneOfs(ProtoMessage reader, ProtoMessage writer)
    {
        var standaloneNumbers = writer.Fields.Select(field => field.Number).ToHashSet();
        var writerOneOfByNumber = writer.OneOfs
            .SelectMany(oneOf => oneOf.Fields.Select(field => (field.Number, oneOf)))
            .DistinctBy(member => member.Number)
            .ToDictionary();
        var isReadable = true;
        foreach (var oneOf in reader.OneOfs)
        {
            var movedFields = oneOf.Fields.Count(field => standaloneNumbers.Contains(field.Number));
            var sourceOneOfs = oneOf.Fields
                .Select(field => writerOneOfByNumber.GetValueOrDefault(field.Number))
                .OfType<ProtoOneOf>()
                .Distinct()
                .Count();
            if (movedFields + sourceOneOfs > 1)
            {
                isReadable = CheckAtPath(oneOf.Name, () => ReportMoveToOneOf(movedFields));
            }
        }

        return isReadable;
    }

    private bool ReportMoveToOneOf(int movedFields)
    {
        if (movedFields > 1)
        {
            return ReportChange(
                "MULTIPLE_FIELDS_MOVED_TO_ONEOF",
                path => $"The oneof at path '{path}' of the {check.Reader} schema gathers fields "
                    + $"that the {check.Writer} one may set together, so all but one would be lost");
        }

        return ReportChange(
            "FIELD_MOVED_TO_EXISTING_ONEOF",
            path => $"The oneof at path '{path}' of the {check.Reader} schema takes in a field "
                + $"that the {check.Writer} one may set beside it, so one value would be lost");
    }

    private bool CheckFields(ProtoMessage reader, ProtoMessage writer)
    {
        var readerFields = IndexFieldsByNumber(reader);
        var writerFields = IndexFieldsByNumber(writer);
        var keptOneOfs = FindKeptOneOfs(reader, writer);
        var isReadable = true;
        foreach (var number in writerFields.Keys.Union(readerFields.Keys).Order())
        {
            var (readerField, readerOneOf) = readerFields.GetValueOrDefault(number);
            var (writerField, writerOneOf) = writerFields.GetValueOrDefault(number);
            var oneOf = readerField == null ? writerOneOf : readerOneOf;
            var path = GetFieldPath(oneOf, number);
            if (readerField == null)
            {
                isReadable &= CheckAtPath(path, () => CheckRemovedField(writerField, writerOneOf, keptOneOfs));
            }
            else if (writerField == null)
            {
                isReadable &= CheckAtPath(path, () => CheckAddedField(readerField));
            }
            else
            {
                var scopedReader = new ScopedField(readerField, _scopes[reader]);
                var scopedWriter = new ScopedField(writerField, _scopes[writer]);
                isReadable &= CheckAtPath(path, () => CheckField(scopedReader, scopedWriter));
            }
        }

        return isReadable;
    }

    private static Dictionary<int, (ProtoField Field, ProtoOneOf? OneOf)> IndexFieldsByNumber(ProtoMessage message)
    {
        var fields = new Dictionary<int, (ProtoField Field, ProtoOneOf? OneOf)>();
        foreach (var field in message.Fields)
        {
            fields.TryAdd(field.Number, (field, null));
        }

        foreach (var oneOf in message.OneOfs)
        {
            foreach (var field in oneOf.Fields)
            {
                fields.TryAdd(field.Number, (field, oneOf));
            }
        }

        return fields;
    }

    /// <summary>The writer's oneofs that still exist in the reader, matched by name or by any field number.</summary>
    private static HashSet<ProtoOneOf> FindKeptOneOfs(ProtoMessage reader, ProtoMessage writer)
    {
        var names = reader.OneOfs.Select(oneOf => oneOf.Name).ToHashSet();
        var numbers = reader.AllFields.Select(field => field.Number).ToHashSet();
        return writer.OneOfs
            .Where(oneOf => names.Contains(oneOf.Name) || oneOf.Fields.Any(field => numbers.Contains(field.Number)))
            .ToHashSet();
    }

    private static string GetFieldPath(ProtoOneOf? oneOf, int number)
    {
        var numberText = number.ToString(CultureInfo.InvariantCulture);
        return oneOf == null ? numberText : $"{oneOf.Name}/{numberText}";
    }

    private bool CheckRemovedField(ProtoField field, ProtoOneOf? oneOf, HashSet<ProtoOneOf> keptOneOfs)
    {
        // Removing a oneof with all its fields is as compatible as removing a field.
        if (oneOf != null && keptOneOfs.Contains(oneOf))
        {
            return ReportChange(
                "ONEOF_FIELD_REMOVED",
                path => $"The field at path '{path}' of the {check.Writer} schema "
                    + $"is absent from its oneof in the {check.Reader} one");
        }

        if (oneOf == null && field.Label == "required")
        {
            return ReportChange(
                "REQUIRED_FIELD_REMOVED",
                path => $"The field at path '{path}' is required by the {check.Writer} schema "
                    + $"and absent from the {check.Reader} one");
        }

        return true;
    }

    private bool CheckAddedField(ProtoField field)
    {
        if (field.Label != "required")
        {
            return true;
        }

        return ReportChange(
            "REQUIRED_FIELD_ADDED",
            path => $"The field at path '{path}' is required by the {check.Reader} schema, "
                + $"and data of the {check.Writer} one lacks it");
    }

    private bool CheckField(ScopedField reader, ScopedField writer)
    {
        if (reader.IsMap != writer.IsMap)
        {
            return ReportKindChanged();
        }

        if (!reader.IsMap)
        {
            var haveLabels = reader.Field.Label != null && writer.Field.Label != null;
            return CheckFieldType(
                reader, writer, hasLabelChanged: haveLabels && reader.Field.Label != writer.Field.Label);
        }

        var areKeysReadable = CheckFieldType(reader.ToMapKey(), writer.ToMapKey(), hasLabelChanged: false);
        var areValuesReadable = CheckFieldType(reader, writer, hasLabelChanged: false);
        return areKeysReadable && areValuesReadable;
    }

    private bool CheckFieldType(ScopedField reader, ScopedField writer, bool hasLabelChanged)
    {
        var readerType = readerTypes.Find(reader.Field.Type, reader.Scope);
        var writerType = writerTypes.Find(writer.Field.Type, writer.Scope);
        var readerEncoding = GetScalarEncoding(reader.Field.Type, readerType);
        var writerEncoding = GetScalarEncoding(writer.Field.Type, writerType);
        if (readerEncoding != null && writerEncoding != null)
        {
            return CheckScalars(readerEncoding, writerEncoding, hasLabelChanged);
        }

        if (readerEncoding != null || writerEncoding != null)
        {
            return ReportKindChanged();
        }

        var readerName = readerType?.LocalName ?? reader.Field.Type;
        var writerName = writerType?.LocalName ?? writer.Field.Type;
        if (readerName != writerName)
        {
            return ReportTypeChanged();
        }

        if (readerType?.Message == null || writerType?.Message == null)
        {
            return true;
        }

        // Messages that the two files declare themselves are compared at their declarations, not here.
        if (readerTypes.IsDeclaredInThisFile(readerType) && writerTypes.IsDeclaredInThisFile(writerType))
        {
            return true;
        }

        _scopes[readerType.Message] = readerType.FullName;
        _scopes[writerType.Message] = writerType.FullName;
        if (!CheckReadable(readerType.Message, writerType.Message))
        {
            return ReportTypeChanged();
        }

        return true;
    }

    private bool CheckScalars(string readerEncoding, string writerEncoding, bool hasLabelChanged)
    {
        if (readerEncoding != writerEncoding)
        {
            return ReportChange(
                "FIELD_SCALAR_KIND_CHANGED",
                path => $"The scalar at path '{path}' is encoded in one way by the {check.Reader} schema "
                    + $"and in another by the {check.Writer} one");
        }

        if (hasLabelChanged && readerEncoding != "text")
        {
            return ReportChange(
                "FIELD_NUMERIC_LABEL_CHANGED",
                path => $"The number at path '{path}' is repeated in only one "
                    + $"of the {check.Reader} and {check.Writer} schemas");
        }

        return true;
    }

    /// <summary>Groups the scalar types that have the same encoding; null for messages.</summary>
    private static string? GetScalarEncoding(string name, ProtoType? type) => name switch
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

    private bool ReportKindChanged() => ReportChange(
        "FIELD_KIND_CHANGED",
        path => $"At path '{path}', the {check.Reader} schema has another kind of field than the {check.Writer} one");

    private bool ReportTypeChanged() =>
        ReportChange(
            "FIELD_NAMED_TYPE_CHANGED",
            path => $"The field at path '{path}' holds another message in the {check.Reader} schema than in the {check.Writer} one");

    /// <returns>Always false.</returns>
    private bool ReportChange(string type, Func<string, string> describe) =>
        ReportProblem(path => $"{{errorType:\"{type}\", description:\"{describe(path)}\"}}");

    /// <summary>
    /// A field and the full name of its message, which is the scope in which the field's type is looked up.
    /// </summary>
    private sealed record ScopedField(ProtoField Field, string Scope)
    {
        public bool IsMap => Field.KeyType != null;

        public ScopedField ToMapKey() => this with { Field = Field with { Type = Field.KeyType! } };
    }
}
