using System.Text;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Google.Protobuf.WellKnownTypes;

namespace Milena.Schemas;

/// <summary>Reads <c>.proto</c> files from the descriptors that protoc generates.</summary>
internal static class ProtoDescriptors
{
    private static readonly Dictionary<string, Lazy<ProtoFile>> WellKnownFiles = new[]
    {
        AnyReflection.Descriptor,
        ApiReflection.Descriptor,
        DurationReflection.Descriptor,
        EmptyReflection.Descriptor,
        FieldMaskReflection.Descriptor,
        SourceContextReflection.Descriptor,
        StructReflection.Descriptor,
        TimestampReflection.Descriptor,
        TypeReflection.Descriptor,
        WrappersReflection.Descriptor,
        DescriptorReflection.Descriptor,
    }.ToDictionary(file => file.Name, file => new Lazy<ProtoFile>(() => ReadFile(file.ToProto())));

    private static readonly Lazy<ProtoTypes> AllTypes = new(() =>
    {
        var all = new ProtoFile();
        all.Imports.AddRange(WellKnownFiles.Keys.Select(name => (name, (string?)null)));
        return new ProtoTypes(all, new Dictionary<string, ProtoFile>(), isStrict: false);
    });

    /// <summary>One of the files that come with Protobuf; null for any other name.</summary>
    public static ProtoFile? FindWellKnownFile(string name) => WellKnownFiles.GetValueOrDefault(name)?.Value;

    /// <summary>The types of all well-known files that come with Protobuf.</summary>
    public static ProtoTypes WellKnownTypes => AllTypes.Value;

    /// <param name="text">A <see cref="FileDescriptorProto"/> in base64.</param>
    /// <returns>Null if the text is not a descriptor.</returns>
    public static ProtoFile? TryRead(string text)
    {
        try
        {
            var file = FileDescriptorProto.Parser.ParseFrom(Convert.FromBase64String(text.Trim()));
            return IsPlausibleFile(file) ? ReadFile(file) : null;
        }
        catch (Exception exception) when (exception is FormatException or InvalidProtocolBufferException)
        {
            return null;
        }
    }

    /// <summary>
    /// Many short texts are valid base64 by chance. A descriptor is accepted only if it declares something or has the
    /// name of a file.
    /// </summary>
    private static bool IsPlausibleFile(FileDescriptorProto file)
    {
        var declarations = file.MessageType.Count + file.EnumType.Count + file.Dependency.Count
            + file.Extension.Count + file.Service.Count;
        if (declarations > 0 || file.Package.Length > 0 || ReadOptions(file.Options).Count > 0)
        {
            return true;
        }

        var declaresSyntax = file.HasEdition || file.Syntax is "proto2" or "proto3";
        return declaresSyntax || file.Name.EndsWith(".proto", StringComparison.Ordinal);
    }

    private static ProtoFile ReadFile(FileDescriptorProto descriptor)
    {
        var file = new ProtoFile
        {
            Syntax = ReadSyntax(descriptor),
            Package = descriptor.HasPackage && descriptor.Package.Length > 0 ? descriptor.Package : null,
        };
        file.Imports.AddRange(ReadImports(descriptor));
        file.Content.Options.AddRange(ReadOptions(descriptor.Options));
        file.Content.Messages.AddRange(descriptor.MessageType.Select(message => ReadMessage(message, file, depth: 1)));
        file.Content.Enums.AddRange(descriptor.EnumType.Select(ReadEnum));
        file.Content.Extends.AddRange(ReadExtends(descriptor.Extension, file));
        file.Services.AddRange(descriptor.Service.Select(ReadService));
        return file;
    }

    private static string? ReadSyntax(FileDescriptorProto descriptor) => descriptor.Syntax switch
    {
        "" => null,
        "editions" => descriptor.Edition.ToString().TrimStart('_'),
        _ => descriptor.Syntax,
    };

    private static IEnumerable<(string File, string? Kind)> ReadImports(FileDescriptorProto descriptor)
    {
        var publicIndexes = descriptor.PublicDependency.ToHashSet();
        var weakIndexes = descriptor.WeakDependency.ToHashSet();
        foreach (var (index, name) in descriptor.Dependency.Index())
        {
            if (publicIndexes.Contains(index))
            {
                yield return (name, "public");
            }
            else if (weakIndexes.Contains(index))
            {
                yield return (name, "weak");
            }
            else
            {
                yield return (name, null);
            }
        }
    }

    private static ProtoService ReadService(ServiceDescriptorProto service) =>
        new(service.Name, [.. service.Method.Select(ReadRpc)], ReadOptions(service.Options));

    private static ProtoRpc ReadRpc(MethodDescriptorProto method) => new(
        method.Name,
        method.InputType, method.ClientStreaming,
        method.OutputType, method.ServerStreaming,
        ReadOptions(method.Options));

    private static ProtoMessage ReadMessage(DescriptorProto descriptor, ProtoFile file, int depth)
    {
        if (depth > ProtoParser.MaxDepth)
        {
            throw new InvalidSchemaException($"There are more than {ProtoParser.MaxDepth} levels of messages.");
        }

        var message = new ProtoMessage(descriptor.Name);
        var mapEntries = FindMapEntryTypes(descriptor);
        var groups = FindGroupTypes(descriptor);
        message.Fields.AddRange(descriptor.Field.Where(field => !IsInRealOneOf(field)).Select(ReadMessageField));

        var fieldsByOneOf = descriptor.Field.Where(IsInRealOneOf).ToLookup(field => field.OneofIndex);
        foreach (var (index, oneOf) in descriptor.OneofDecl.Index())
        {
            var fields = fieldsByOneOf[index].Select(field => ReadMessageField(field) with { Label = null }).ToList();
            if (fields.Count > 0)
            {
                message.OneOfs.Add(new ProtoOneOf(oneOf.Name, fields, ReadOptions(oneOf.Options)));
            }
        }

        var declaredMessages = descriptor.NestedType
            .Where(nested => !mapEntries.ContainsKey(nested.Name) && !groups.ContainsKey(nested.Name));
        message.Messages.AddRange(declaredMessages.Select(nested => ReadMessage(nested, file, depth + 1)));
        message.Enums.AddRange(descriptor.EnumType.Select(ReadEnum));
        AddReservedAndExtensionRanges(message, descriptor);
        message.Extends.AddRange(ReadExtends(descriptor.Extension, file));
        message.Options.AddRange(ReadOptions(descriptor.Options));
        return message;

        ProtoField ReadMessageField(FieldDescriptorProto fieldDescriptor)
        {
            var field = ReadField(fieldDescriptor, file);
            var typeName = GetShortTypeName(fieldDescriptor);
            var isNestedMessage = fieldDescriptor.Type == FieldDescriptorProto.Types.Type.Message
                && fieldDescriptor.TypeName.EndsWith($"{descriptor.Name}.{typeName}", StringComparison.Ordinal);
            if (isNestedMessage && mapEntries.TryGetValue(typeName, out var entry))
            {
                return field with
                {
                    Label = null,
                    KeyType = GetTypeName(entry.Field[0]),
                    Type = GetTypeName(entry.Field[1]),
                };
            }

            if (IsGroup(fieldDescriptor) && groups.TryGetValue(typeName, out var group))
            {
                return field with { Type = typeName, Group = ReadMessage(group, file, depth + 1) };
            }

            return field;
        }
    }

    /// <summary>In a descriptor, a map is a repeated field of an entry message that protoc generates.</summary>
    private static Dictionary<string, DescriptorProto> FindMapEntryTypes(DescriptorProto message) =>
        IndexByName(message.NestedType.Where(nested => nested.Options?.MapEntry == true && nested.Field.Count == 2));

    private static Dictionary<string, DescriptorProto> FindGroupTypes(DescriptorProto message)
    {
        var groupNames = message.Field.Where(IsGroup).Select(GetShortTypeName).ToHashSet();
        return IndexByName(message.NestedType.Where(nested => groupNames.Contains(nested.Name)));
    }

    private static Dictionary<string, DescriptorProto> IndexByName(IEnumerable<DescriptorProto> messages) =>
        messages.DistinctBy(message => message.Name).ToDictionary(message => message.Name);

    private static string GetShortTypeName(FieldDescriptorProto field) => field.TypeName.Split('.')[^1];

    private static bool IsGroup(FieldDescriptorProto field) => field.Type == FieldDescriptorProto.Types.Type.Group;

    /// <summary>False for an optional field of proto3, whose oneof is synthetic.</summary>
    private static bool IsInRealOneOf(FieldDescriptorProto field) => field.HasOneofIndex && !field.Proto3Optional;

    /// <summary>In descriptors, the end of a range is exclusive for messages and inclusive for enums.</summary>
    private static void AddReservedAndExtensionRanges(ProtoMessage message, DescriptorProto descriptor)
    {
        message.Reserved.AddRange(descriptor.ReservedRange.Select(range => CreateRange(range.Start, range.End - 1)));
        message.Reserved.AddRange(descriptor.ReservedName.Select(CreateReservedName));
        foreach (var range in descriptor.ExtensionRange)
        {
            message.Extensions.Add((CreateRange(range.Start, range.End - 1), ReadOptions(range.Options)));
        }
    }

    private static IReadOnlyList<ProtoRange> CreateRange(int first, int last) => [new ProtoRange(first, last)];

    private static IReadOnlyList<ProtoRange> CreateReservedName(string name) => [new ProtoRange(0, 0, name)];

    private static ProtoEnum ReadEnum(EnumDescriptorProto descriptor)
    {
        var constants = descriptor.Value
            .Select(value => new ProtoConstant(value.Name, value.Number, ReadOptions(value.Options)));
        var reservedNumbers = descriptor.ReservedRange.Select(range => CreateRange(range.Start, range.End));
        var reservedNames = descriptor.ReservedName.Select(CreateReservedName);
        return new ProtoEnum(
            descriptor.Name, [.. constants], [.. reservedNumbers, .. reservedNames], ReadOptions(descriptor.Options));
    }

    private static IEnumerable<ProtoExtend> ReadExtends(IEnumerable<FieldDescriptorProto> fields, ProtoFile file) =>
        fields
            .GroupBy(field => field.Extendee)
            .Select(group => new ProtoExtend(group.Key, [.. group.Select(field => ReadField(field, file))]));

    private static ProtoField ReadField(FieldDescriptorProto descriptor, ProtoFile file)
    {
        var options = ReadOptions(descriptor.Options).ToList();
        if (descriptor.HasDefaultValue)
        {
            options.Add(new ProtoOption("default", ReadDefaultValue(descriptor)));
        }

        if (descriptor.HasJsonName && descriptor.JsonName != ToJsonName(descriptor.Name))
        {
            options.Add(new ProtoOption("json_name", new ProtoValue(Text: descriptor.JsonName)));
        }

        return new ProtoField(
            ReadLabel(descriptor, file), GetTypeName(descriptor), descriptor.Name, descriptor.Number, options);
    }

    private static ProtoValue ReadDefaultValue(FieldDescriptorProto field)
    {
        if (field.Type is FieldDescriptorProto.Types.Type.String or FieldDescriptorProto.Types.Type.Bytes)
        {
            return new ProtoValue(Text: field.DefaultValue);
        }

        return new ProtoValue(Word: field.DefaultValue);
    }

    private static string? ReadLabel(FieldDescriptorProto field, ProtoFile file)
    {
        if (field.Label == FieldDescriptorProto.Types.Label.Repeated)
        {
            return "repeated";
        }

        if (field.Proto3Optional)
        {
            return "optional";
        }

        if (file.Syntax == "proto3" || file.IsEdition)
        {
            return null;
        }

        return field.Label == FieldDescriptorProto.Types.Label.Required ? "required" : "optional";
    }

    /// <summary>
    /// The default JSON name of a field: underscores are removed, and the letter after each becomes upper case.
    /// </summary>
    public static string ToJsonName(string name)
    {
        var jsonName = new StringBuilder(name.Length);
        var followsUnderscore = false;
        foreach (var c in name)
        {
            if (c != '_')
            {
                jsonName.Append(followsUnderscore ? char.ToUpperInvariant(c) : c);
            }

            followsUnderscore = c == '_';
        }

        return jsonName.ToString();
    }

    private static string GetTypeName(FieldDescriptorProto field) =>
        field.TypeName.Length > 0 ? field.TypeName : field.Type.ToString().ToLowerInvariant();

    /// <summary>
    /// Reads the options that Protobuf itself defines. Custom options are dropped, because their types are unknown
    /// here.
    /// </summary>
    private static IReadOnlyList<ProtoOption> ReadOptions(IMessage? message)
    {
        if (message == null)
        {
            return [];
        }

        var options = new List<ProtoOption>();
        foreach (var field in message.Descriptor.Fields.InFieldNumberOrder())
        {
            if (!field.IsRepeated && field.FieldType != FieldType.Message && field.Accessor.HasValue(message))
            {
                options.Add(new ProtoOption(field.Name, ConvertOptionValue(field, field.Accessor.GetValue(message))));
            }
        }

        var features = message.Descriptor.FindFieldByName("features")?.Accessor.GetValue(message) as IMessage;
        foreach (var feature in ReadOptions(features))
        {
            options.Add(feature with { Name = $"features.{feature.Name}" });
        }

        return options;
    }

    private static ProtoValue ConvertOptionValue(FieldDescriptor field, object value) => value switch
    {
        string text => new ProtoValue(Text: text),
        true => new ProtoValue(Word: "true"),
        false => new ProtoValue(Word: "false"),
        _ when field.FieldType == FieldType.Enum =>
            new ProtoValue(Word: field.EnumType.FindValueByNumber((int)value)?.Name ?? ((int)value).ToString()),
        _ => new ProtoValue(Word: value.ToString()),
    };
}
