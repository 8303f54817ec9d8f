using System.Collections.Concurrent;
using System.Text.Json;

namespace Milena.Schemas;

/// <summary>Builds and caches a <see cref="ProtoShape"/> for each message that a schema can use. Thread-safe.</summary>
internal sealed class ProtoShapes(ProtoTypes types)
{
    private const int NoOneOf = -1;

    private static readonly Dictionary<string, ProtoForm> Forms = new()
    {
        ["google.protobuf.Value"] = ProtoForm.AnyJson,
        ["google.protobuf.Any"] = ProtoForm.Any,
        ["google.protobuf.Timestamp"] = ProtoForm.Timestamp,
        ["google.protobuf.Duration"] = ProtoForm.Duration,
        ["google.protobuf.FieldMask"] = ProtoForm.FieldMask,
        ["google.protobuf.Struct"] = ProtoForm.OnlyField,
        ["google.protobuf.ListValue"] = ProtoForm.OnlyField,
        ["google.protobuf.DoubleValue"] = ProtoForm.OnlyField,
        ["google.protobuf.FloatValue"] = ProtoForm.OnlyField,
        ["google.protobuf.Int64Value"] = ProtoForm.OnlyField,
        ["google.protobuf.UInt64Value"] = ProtoForm.OnlyField,
        ["google.protobuf.Int32Value"] = ProtoForm.OnlyField,
        ["google.protobuf.UInt32Value"] = ProtoForm.OnlyField,
        ["google.protobuf.BoolValue"] = ProtoForm.OnlyField,
        ["google.protobuf.StringValue"] = ProtoForm.OnlyField,
        ["google.protobuf.BytesValue"] = ProtoForm.OnlyField,
    };

    private readonly ConcurrentDictionary<ProtoMessage, ProtoShape> _shapes = new(ReferenceEqualityComparer.Instance);

    /// <param name="message">A message of the schema's own file.</param>
    public ProtoShape GetOrCreateShape(ProtoMessage message) =>
        _shapes.TryGetValue(message, out var shape) ? shape : GetOrCreateShape(types.GetMessageType(message));

    /// <param name="name">The full name, including the package.</param>
    public ProtoShape? Find(string name) =>
        FindType(name, scope: null) is { Message: not null } type ? GetOrCreateShape(type) : null;

    private ProtoShape GetOrCreateShape(ProtoType type) =>
        _shapes.GetOrAdd(type.Message!, (_, type) => CreateShape(type), type);

    private ProtoShape CreateShape(ProtoType type) =>
        new(type.FullName, GetJsonForm(type), () => CreateFieldShapes(type))
        {
            Rules = ReadRules(type.Message!.Options, "(confluent.message_meta)"),
        };

    /// <remarks>
    /// Also finds well-known types that the schema does not import, because Protobuf's own files use each other's
    /// types.
    /// </remarks>
    public ProtoType? FindType(string name, string? scope) => types.Find(name, scope) switch
    {
        null => ProtoDescriptors.WellKnownTypes.Find(name, null),
        { File: null } byName => ProtoCommonTypes.Find(byName.FullName) ?? byName,
        var known => known,
    };

    /// <remarks>
    /// A schema may bring its own files with the names of Protobuf's well-known types. Their messages get a special
    /// JSON form only if they have the same fields.
    /// </remarks>
    private static ProtoForm GetJsonForm(ProtoType type)
    {
        if (!Forms.TryGetValue(type.FullName, out var form))
        {
            return ProtoForm.Fields;
        }

        var wellKnown = ProtoDescriptors.WellKnownTypes.Find(type.FullName, null)?.Message;
        var hasSameFields = wellKnown is not null
            && GetFieldSignatures(wellKnown).SequenceEqual(GetFieldSignatures(type.Message!));
        return hasSameFields ? form : ProtoForm.Fields;
    }

    private static IEnumerable<(int Number, bool IsRepeated, string? KeyType, string? ScalarType)> GetFieldSignatures(
        ProtoMessage message)
    {
        foreach (var field in message.AllFields.OrderBy(field => field.Number))
        {
            var scalarType = ProtoTypes.Scalars.Contains(field.Type) ? field.Type : null;
            yield return (field.Number, field.Label == "repeated", field.KeyType, scalarType);
        }
    }

    private IEnumerable<ProtoFieldShape> CreateFieldShapes(ProtoType type)
    {
        foreach (var field in type.Message!.Fields)
        {
            yield return CreateFieldShape(type, field, NoOneOf);
        }

        foreach (var (oneOfIndex, oneOf) in type.Message.OneOfs.Index())
        {
            foreach (var field in oneOf.Fields)
            {
                yield return CreateFieldShape(type, field, oneOfIndex);
            }
        }
    }

    private ProtoFieldShape CreateFieldShape(ProtoType owner, ProtoField field, int oneOf)
    {
        if (field.KeyType is { } keyType)
        {
            return CreateMapFieldShape(owner, field, keyType);
        }

        var (kind, message, enumShape) = ResolveFieldType(owner, field);
        var isRepeated = field.Label == "repeated";
        var presence = FindFeature(owner.File, field, "field_presence");
        var declaresPresence = oneOf >= 0 || field.Label != null;
        var inheritsPresence = owner.File is { Syntax: not "proto3" } && presence != "IMPLICIT";
        var hasPresence = !isRepeated && (declaresPresence || inheritsPresence);

        // As in Confluent's output, JSON shows the default of an absent proto2 field, but omits an absent optional
        // proto3 field.
        var isProto2 = owner.File?.Syntax is null or "proto2";
        var isOptionalAfterProto2 = hasPresence && !isProto2;
        var showsSingularDefault = kind < ProtoKind.Message && oneOf < 0 && !isOptionalAfterProto2;
        var shape = new ProtoFieldShape(field.Name, GetJsonName(field), field.Number, kind)
        {
            Message = message,
            Enum = enumShape,
            IsRepeated = isRepeated,
            IsPacked = isRepeated && kind <= ProtoKind.Enum && IsPacked(owner.File, field),
            IsRequired = field.Label == "required" || presence == "LEGACY_REQUIRED",
            HasPresence = hasPresence,
            ShowsDefault = isRepeated || showsSingularDefault,
            OneOf = oneOf,
            Tags = ReadTags(field.Options),
            Rules = ReadRules(field.Options, ProtoNames.MetaOption),
        };
        return ApplyDefault(shape, FindOptionValue(field, "default"));
    }

    private static ProtoFieldShape ApplyDefault(ProtoFieldShape shape, ProtoValue? declaredDefault)
    {
        if (declaredDefault is null)
        {
            return shape with { Default = (ulong)(shape.Enum?.FirstNumber ?? 0) };
        }

        if (shape.Kind is ProtoKind.String or ProtoKind.Bytes)
        {
            return shape with { DefaultText = declaredDefault.Text ?? "" };
        }

        return shape with { Default = ProtoScalars.ParseDefault(shape, declaredDefault.Word ?? "") };
    }

    /// <summary>
    /// On the wire, a map is a repeated message with a key and a value. If either is missing, it has its default.
    /// </summary>
    private ProtoFieldShape CreateMapFieldShape(ProtoType owner, ProtoField field, string keyType)
    {
        var entry = new ProtoShape(
            $"{owner.FullName}.{field.Name}", ProtoForm.Fields, () => CreateMapEntryFields(owner, keyType, field.Type));
        return new ProtoFieldShape(field.Name, GetJsonName(field), field.Number, ProtoKind.Message)
        {
            Message = entry,
            IsRepeated = true,
            IsMap = true,
            ShowsDefault = true,
            Tags = ReadTags(field.Options),
            Rules = ReadRules(field.Options, ProtoNames.MetaOption),
        };
    }

    private ProtoFieldShape[] CreateMapEntryFields(ProtoType owner, string keyType, string valueType)
    {
        var value = CreateFieldShape(owner, new ProtoField("optional", valueType, "value", 2, []), NoOneOf);
        var key = CreateFieldShape(owner, new ProtoField("optional", keyType, "key", 1, []), NoOneOf);
        // A missing message value counts as an empty message, which may lack required fields. Mark the value as
        // required, so that ProtoChecker reports such an entry as incomplete and a full read decides whether it is
        // valid.
        return [key, value with { IsRequired = value.IsMessage }];
    }

    private (ProtoKind Kind, ProtoShape? Message, ProtoEnumShape? Enum) ResolveFieldType(
        ProtoType owner, ProtoField field)
    {
        if (ProtoTypes.Scalars.Contains(field.Type))
        {
            return (Enum.Parse<ProtoKind>(field.Type, ignoreCase: true), null, null);
        }

        var type = FindType(field.Type, owner.FullName);
        if (type?.Enum != null)
        {
            return (ProtoKind.Enum, null, new ProtoEnumShape(type.FullName, type.Enum));
        }

        var isGroup = field.Group != null || FindFeature(owner.File, field, "message_encoding") == "DELIMITED";
        var kind = isGroup ? ProtoKind.Group : ProtoKind.Message;
        var message = type?.Message == null ? null : GetOrCreateShape(type);
        return (kind, message, null);
    }

    private static IReadOnlyList<string> ReadTags(IReadOnlyList<ProtoOption> options) =>
        [.. ReadRepeatedOptionMember(options, ProtoNames.MetaOption, "tags").Select(tag => tag.Text).OfType<string>()];

    private static IReadOnlyList<FieldRule> ReadRules(IReadOnlyList<ProtoOption> options, string option) =>
        [.. ReadRepeatedOptionMember(options, option, "rules").Select(ReadRule)];

    private static FieldRule ReadRule(ProtoValue rule) =>
        new(FindMember(rule, "name")?.Text, FindMember(rule, "doc")?.Text, FindMember(rule, "expr")?.Text);

    /// <summary>The items of an option's repeated member, which may be set one by one or as a list.</summary>
    private static IEnumerable<ProtoValue> ReadRepeatedOptionMember(
        IReadOnlyList<ProtoOption> options, string option, string list) => options
        .SelectMany(protoOption => GetAssignedValues(protoOption, option, list))
        .SelectMany(value => value.Items ?? [value]);

    /// <summary>The values in <c>(name).member = …</c> or in <c>(name) = { member: … }</c>.</summary>
    private static IEnumerable<ProtoValue> GetAssignedValues(ProtoOption option, string optionName, string memberName)
    {
        var name = option.Name.Replace(" ", "", StringComparison.Ordinal).Replace("(.", "(", StringComparison.Ordinal);
        if (name == $"{optionName}.{memberName}")
        {
            return [option.Value];
        }

        if (name == optionName && option.Value.Members is { } members)
        {
            return members.Where(member => member.Name == memberName).Select(member => member.Value);
        }

        return [];
    }

    private static JsonEncodedText GetJsonName(ProtoField field) =>
        JsonEncodedText.Encode(FindOptionValue(field, "json_name")?.Text ?? ProtoDescriptors.ToJsonName(field.Name));

    private static bool IsPacked(ProtoFile? file, ProtoField field)
    {
        if (FindOptionValue(field, "packed") is { } packed)
        {
            return packed.Word == "true";
        }

        if (file is { Syntax: "proto3" })
        {
            return true;
        }

        return file is { IsEdition: true } && FindFeature(file, field, "repeated_field_encoding") != "EXPANDED";
    }

    /// <summary>
    /// The value of an edition's feature, from the field or else from the file; null for the edition's default.
    /// </summary>
    private static string? FindFeature(ProtoFile? file, ProtoField field, string feature)
    {
        if (file is not { IsEdition: true })
        {
            return null;
        }

        return FindFeatureInOptions(field.Options, feature) ?? FindFeatureInOptions(file.Content.Options, feature);
    }

    private static string? FindFeatureInOptions(IEnumerable<ProtoOption> options, string feature)
    {
        foreach (var option in options)
        {
            if (option.Name == $"features.{feature}" && option.Value.Word is { } value)
            {
                return value;
            }

            if (option.Name == "features" && FindMember(option.Value, feature)?.Word is { } memberValue)
            {
                return memberValue;
            }
        }

        return null;
    }

    private static ProtoValue? FindOptionValue(ProtoField field, string name) =>
        field.Options.FirstOrDefault(option => option.Name == name)?.Value;

    private static ProtoValue? FindMember(ProtoValue value, string name) =>
        value.Members?.FirstOrDefault(member => member.Name == name).Value;
}
