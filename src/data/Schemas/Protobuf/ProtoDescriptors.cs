using Google.Protobuf;
using Google.Protobuf.Reflection;
using Google.Protobuf.WellKnownTypes;

namespace Milena.Schemas;

/// <summary>Reads <c>.proto</c> files from the descriptors that protoc generates.</summary>
internal static class ProtoDescriptors
{
    private static readonly Dictionary<string, Lazy<ProtoFile>> WellKnown = new[]
    {
        AnyReflection.Descriptor, ApiReflection.Descriptor, DurationReflection.Descriptor, EmptyReflection.Descriptor, FieldMaskReflection.Descriptor,
        SourceContextReflection.Descriptor, StructReflection.Descriptor, TimestampReflection.Descriptor, TypeReflection.Descriptor,
        WrappersReflection.Descriptor,
        DescriptorReflection.Descriptor,
    }.ToDictionary(file => file.Name, file => new Lazy<ProtoFile>(() => Read(file.ToProto())));

    private static readonly Lazy<ProtoTypes> AllTypes = new(() =>
    {
        var all = new ProtoFile();
        all.Imports.AddRange(WellKnown.Keys.Select(name => (name, (string?)null)));
        return new ProtoTypes(all, new Dictionary<string, ProtoFile>(), isStrict: false);
    });

    /// <summary>One of the files that come with Protobuf; null for any other name.</summary>
    public static ProtoFile? WellKnownFile(string name) => WellKnown.GetValueOrDefault(name)?.Value;

    /// <summary>The types of all those files.</summary>
    public static ProtoTypes WellKnownTypes => AllTypes.Value;

    /// <param name="text">A <see cref="FileDescriptorProto"/> in base64.</param>
    /// <returns>Null if the text is not a descriptor.</returns>
    public static ProtoFile? TryRead(string text)
    {
        try
        {
            var file = FileDescriptorProto.Parser.ParseFrom(Convert.FromBase64String(text.Trim()));
            // Many short texts are valid base64 by chance. Accept a descriptor only if it declares something or has the name of a file.
            var declarations = file.MessageType.Count + file.EnumType.Count + file.Dependency.Count + file.Extension.Count + file.Service.Count;
            var isFile = declarations > 0 || file.Package.Length > 0 || OptionsOf(file.Options).Count > 0 || file.HasEdition
                || file.Syntax is "proto2" or "proto3" || file.Name.EndsWith(".proto", StringComparison.Ordinal);
            return isFile ? Read(file) : null;
        }
        catch (Exception exception) when (exception is FormatException or InvalidProtocolBufferException)
        {
            return null;
        }
    }

    private static ProtoFile Read(FileDescriptorProto from)
    {
        var file = new ProtoFile
        {
            Syntax = from.Syntax == "editions" ? from.Edition.ToString().TrimStart('_') : from.Syntax.Length > 0 ? from.Syntax : null,
            Package = from.HasPackage && from.Package.Length > 0 ? from.Package : null,
        };
        var publics = from.PublicDependency.ToHashSet();
        var weak = from.WeakDependency.ToHashSet();
        file.Imports.AddRange(from.Dependency.Select((name, i) => (name, publics.Contains(i) ? "public" : weak.Contains(i) ? "weak" : null)));
        file.Content.Options.AddRange(OptionsOf(from.Options));
        file.Content.Messages.AddRange(from.MessageType.Select(message => Read(message, file, 1)));
        file.Content.Enums.AddRange(from.EnumType.Select(Read));
        file.Content.Extends.AddRange(ExtendsOf(from.Extension, file));
        file.Services.AddRange(from.Service.Select(service => new ProtoService(
            service.Name,
            [.. service.Method.Select(method => new ProtoRpc(
                method.Name, method.InputType, method.ClientStreaming, method.OutputType, method.ServerStreaming, OptionsOf(method.Options)))],
            OptionsOf(service.Options))));
        return file;
    }

    private static ProtoMessage Read(DescriptorProto from, ProtoFile file, int depth)
    {
        if (depth > ProtoParser.MaxDepth)
        {
            throw new InvalidSchemaException($"There are more than {ProtoParser.MaxDepth} levels of messages.");
        }

        var message = new ProtoMessage(from.Name);
        // In a descriptor, a map is a repeated field of an entry message that protoc generates.
        var entries = from.NestedType.Where(nested => nested.Options?.MapEntry == true && nested.Field.Count == 2)
            .DistinctBy(entry => entry.Name).ToDictionary(entry => entry.Name);
        var groupNames = from.Field.Where(field => field.Type == FieldDescriptorProto.Types.Type.Group)
            .Select(field => field.TypeName.Split('.')[^1]).ToHashSet();
        var groups = from.NestedType.Where(nested => groupNames.Contains(nested.Name))
            .DistinctBy(nested => nested.Name).ToDictionary(nested => nested.Name);
        var members = from.Field.Where(field => field.HasOneofIndex && !field.Proto3Optional).ToLookup(field => field.OneofIndex);
        ProtoField ReadOne(FieldDescriptorProto field)
        {
            var typeName = field.TypeName.Split('.')[^1];
            if (field.Type == FieldDescriptorProto.Types.Type.Message && entries.TryGetValue(typeName, out var entry)
                && field.TypeName.EndsWith($"{from.Name}.{typeName}", StringComparison.Ordinal))
            {
                return ReadField(field, file) with { Label = null, KeyType = TypeOf(entry.Field[0]), Type = TypeOf(entry.Field[1]) };
            }

            return field.Type == FieldDescriptorProto.Types.Type.Group && groups.TryGetValue(typeName, out var group)
                ? ReadField(field, file) with { Type = typeName, Group = Read(group, file, depth + 1) }
                : ReadField(field, file);
        }

        message.Fields.AddRange(from.Field.Where(field => !field.HasOneofIndex || field.Proto3Optional).Select(ReadOne));
        message.OneOfs.AddRange(from.OneofDecl.Select((oneOf, i) => new ProtoOneOf(
            oneOf.Name,
            [.. members[i].Select(field => ReadOne(field) with { Label = null })],
            OptionsOf(oneOf.Options))).Where(oneOf => oneOf.Fields.Count > 0));
        message.Messages.AddRange(from.NestedType.Where(nested => !entries.ContainsKey(nested.Name) && !groups.ContainsKey(nested.Name))
            .Select(nested => Read(nested, file, depth + 1)));
        message.Enums.AddRange(from.EnumType.Select(Read));
        // In descriptors, the end of a range is exclusive for messages and inclusive for enums.
        message.Reserved.AddRange(from.ReservedRange.Select(range => (IReadOnlyList<ProtoRange>)[new ProtoRange(range.Start, range.End - 1)]));
        message.Reserved.AddRange(from.ReservedName.Select(name => (IReadOnlyList<ProtoRange>)[new ProtoRange(0, 0, name)]));
        message.Extensions.AddRange(from.ExtensionRange.Select(range =>
            ((IReadOnlyList<ProtoRange>)[new ProtoRange(range.Start, range.End - 1)], OptionsOf(range.Options))));
        message.Extends.AddRange(ExtendsOf(from.Extension, file));
        message.Options.AddRange(OptionsOf(from.Options));
        return message;
    }

    private static ProtoEnum Read(EnumDescriptorProto from) => new(
        from.Name,
        [.. from.Value.Select(value => new ProtoConstant(value.Name, value.Number, OptionsOf(value.Options)))],
        [.. from.ReservedRange.Select(range => (IReadOnlyList<ProtoRange>)[new ProtoRange(range.Start, range.End)]),
         .. from.ReservedName.Select(name => (IReadOnlyList<ProtoRange>)[new ProtoRange(0, 0, name)])],
        OptionsOf(from.Options));

    private static IEnumerable<ProtoExtend> ExtendsOf(IEnumerable<FieldDescriptorProto> fields, ProtoFile file) =>
        fields.GroupBy(field => field.Extendee).Select(group => new ProtoExtend(group.Key, [.. group.Select(field => ReadField(field, file))]));

    private static ProtoField ReadField(FieldDescriptorProto from, ProtoFile file)
    {
        var options = OptionsOf(from.Options).ToList();
        if (from.HasDefaultValue)
        {
            options.Add(new ProtoOption("default", from.Type is FieldDescriptorProto.Types.Type.String or FieldDescriptorProto.Types.Type.Bytes
                ? new ProtoValue(Text: from.DefaultValue)
                : new ProtoValue(Word: from.DefaultValue)));
        }

        if (from.HasJsonName && from.JsonName != JsonNameOf(from.Name))
        {
            options.Add(new ProtoOption("json_name", new ProtoValue(Text: from.JsonName)));
        }

        var label = from.Label == FieldDescriptorProto.Types.Label.Repeated ? "repeated"
            : from.Proto3Optional ? "optional"
            : file.Syntax == "proto3" || file.IsEdition ? null
            : from.Label == FieldDescriptorProto.Types.Label.Required ? "required" : "optional";
        return new ProtoField(label, TypeOf(from), from.Name, from.Number, options);
    }

    /// <summary>The default JSON name of a field: underscores are removed, and the letter after each becomes upper case.</summary>
    public static string JsonNameOf(string name) =>
        string.Concat(name.Select((c, i) => c == '_' ? "" : (i > 0 && name[i - 1] == '_' ? char.ToUpperInvariant(c) : c).ToString()));

    private static string TypeOf(FieldDescriptorProto field) => field.TypeName.Length > 0 ? field.TypeName : field.Type.ToString().ToLowerInvariant();

    /// <summary>Reads the options that Protobuf itself defines. Custom options are dropped, because their types are unknown here.</summary>
    private static IReadOnlyList<ProtoOption> OptionsOf(IMessage? options) => options == null ? [] :
        [.. options.Descriptor.Fields.InFieldNumberOrder()
            .Where(field => !field.IsRepeated && field.FieldType != FieldType.Message && field.Accessor.HasValue(options))
            .Select(field => new ProtoOption(field.Name, field.Accessor.GetValue(options) switch
            {
                string text => new ProtoValue(Text: text),
                bool value => new ProtoValue(Word: value ? "true" : "false"),
                var value when field.FieldType == FieldType.Enum =>
                    new ProtoValue(Word: field.EnumType.FindValueByNumber((int)value)?.Name ?? ((int)value).ToString()),
                var value => new ProtoValue(Word: value.ToString()),
            })),
         .. OptionsOf(options.Descriptor.FindFieldByName("features")?.Accessor.GetValue(options) as IMessage)
            .Select(feature => feature with { Name = $"features.{feature.Name}" })];
}
