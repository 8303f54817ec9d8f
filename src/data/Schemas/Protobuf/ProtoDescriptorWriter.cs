using System.Globalization;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Field = Google.Protobuf.Reflection.FieldDescriptorProto;
using FileOptions = Google.Protobuf.Reflection.FileOptions;

namespace Milena.Schemas;

/// <summary>Builds the descriptor of a file, as protoc does.</summary>
internal sealed class ProtoDescriptorWriter(ProtoFile file, ProtoTypes types)
{
    public static string WriteBase64(ProtoFile file, ProtoTypes types) =>
        Convert.ToBase64String(new ProtoDescriptorWriter(file, types).BuildFileDescriptor().ToByteArray());

    private FileDescriptorProto BuildFileDescriptor()
    {
        var descriptor = new FileDescriptorProto { Name = "default" };
        if (file.Package != null)
        {
            descriptor.Package = file.Package;
        }

        if (file.Syntax is not (null or "proto2"))
        {
            descriptor.Syntax = file.IsEdition ? "editions" : file.Syntax;
        }

        if (file.IsEdition)
        {
            descriptor.Edition = Enum.TryParse<Edition>($"_{file.Syntax}", out var edition) ? edition : Edition.Unknown;
        }

        descriptor.Dependency.AddRange(file.Imports.Select(import => import.File));
        descriptor.PublicDependency.AddRange(GetImportIndexes("public"));
        descriptor.WeakDependency.AddRange(GetImportIndexes("weak"));
        descriptor.Options = BuildOptions(new FileOptions(), file.Content.Options);
        descriptor.MessageType.AddRange(
            file.Content.Messages.Select(message => BuildMessageDescriptor(message, file.Package)));
        descriptor.EnumType.AddRange(file.Content.Enums.Select(BuildEnumDescriptor));
        descriptor.Extension.AddRange(BuildExtensions(file.Content, file.Package));
        descriptor.Service.AddRange(file.Services.Select(BuildServiceDescriptor));
        return descriptor;
    }

    private IEnumerable<int> GetImportIndexes(string kind) =>
        Enumerable.Range(0, file.Imports.Count).Where(i => file.Imports[i].Kind == kind);

    private ServiceDescriptorProto BuildServiceDescriptor(ProtoService service)
    {
        var descriptor = new ServiceDescriptorProto
        {
            Name = service.Name,
            Options = BuildOptions(new ServiceOptions(), service.Options),
        };
        foreach (var rpc in service.Rpcs)
        {
            descriptor.Method.Add(new MethodDescriptorProto
            {
                Name = rpc.Name,
                InputType = GetQualifiedTypeName(rpc.Request, file.Package),
                OutputType = GetQualifiedTypeName(rpc.Response, file.Package),
                ClientStreaming = rpc.RequestStreams,
                ServerStreaming = rpc.ResponseStreams,
                Options = BuildOptions(new MethodOptions(), rpc.Options),
            });
        }

        return descriptor;
    }

    private DescriptorProto BuildMessageDescriptor(ProtoMessage message, string? scope)
    {
        scope = ProtoTypes.QualifyName(scope, message.Name);
        var descriptor = new DescriptorProto
        {
            Name = message.Name,
            Options = BuildOptions(new MessageOptions(), message.Options),
        };
        descriptor.Field.AddRange(message.Fields.Select(field => BuildFieldDescriptor(field, scope)));
        AddOneOfs(descriptor, message, scope);
        if (file.Syntax == "proto3")
        {
            AddSyntheticOneOfs(descriptor, message);
        }

        AddMapEntryTypes(descriptor, message, scope);
        descriptor.NestedType.AddRange(
            message.MessagesAndGroups.Select(nested => BuildMessageDescriptor(nested, scope)));
        descriptor.EnumType.AddRange(message.Enums.Select(BuildEnumDescriptor));
        descriptor.Extension.AddRange(BuildExtensions(message, scope));
        AddReservedAndExtensionRanges(descriptor, message);
        return descriptor;
    }

    private void AddOneOfs(DescriptorProto descriptor, ProtoMessage message, string scope)
    {
        foreach (var oneOf in message.OneOfs)
        {
            descriptor.OneofDecl.Add(new OneofDescriptorProto { Name = oneOf.Name });
            foreach (var field in oneOf.Fields)
            {
                var member = BuildFieldDescriptor(field, scope);
                member.OneofIndex = descriptor.OneofDecl.Count - 1;
                descriptor.Field.Add(member);
            }
        }
    }

    /// <summary>Each optional field of proto3 gets a synthetic oneof. These oneofs come after all real ones.</summary>
    private static void AddSyntheticOneOfs(DescriptorProto descriptor, ProtoMessage message)
    {
        var optionalNumbers = message.Fields
            .Where(field => field.Label == "optional")
            .Select(field => field.Number)
            .ToHashSet();
        foreach (var field in descriptor.Field.Where(field => optionalNumbers.Contains(field.Number)))
        {
            field.Proto3Optional = true;
            field.OneofIndex = descriptor.OneofDecl.Count;
            descriptor.OneofDecl.Add(new OneofDescriptorProto { Name = "_" + field.Name });
        }
    }

    private void AddMapEntryTypes(DescriptorProto descriptor, ProtoMessage message, string scope)
    {
        foreach (var map in message.Fields.Where(field => field.KeyType != null))
        {
            var entry = new DescriptorProto
            {
                Name = GetMapEntryName(map),
                Options = new MessageOptions { MapEntry = true },
            };
            entry.Field.Add(BuildFieldDescriptor(new ProtoField("optional", map.KeyType!, "key", 1, []), scope));
            entry.Field.Add(BuildFieldDescriptor(new ProtoField("optional", map.Type, "value", 2, []), scope));
            descriptor.NestedType.Add(entry);
        }
    }

    /// <summary>In the descriptor of a message, the end of a range is exclusive.</summary>
    private static void AddReservedAndExtensionRanges(DescriptorProto descriptor, ProtoMessage message)
    {
        foreach (var range in message.Reserved.SelectMany(ranges => ranges))
        {
            if (range.Name != null)
            {
                descriptor.ReservedName.Add(range.Name);
            }
            else
            {
                descriptor.ReservedRange.Add(
                    new DescriptorProto.Types.ReservedRange { Start = range.From, End = range.To + 1 });
            }
        }

        descriptor.ExtensionRange.AddRange(message.Extensions.SelectMany(extension => extension.Ranges)
            .Select(range => new DescriptorProto.Types.ExtensionRange { Start = range.From, End = range.To + 1 }));
    }

    private EnumDescriptorProto BuildEnumDescriptor(ProtoEnum type)
    {
        var descriptor = new EnumDescriptorProto
        {
            Name = type.Name,
            Options = BuildOptions(new EnumOptions(), type.Options),
        };
        descriptor.Value.AddRange(type.Constants.Select(constant => new EnumValueDescriptorProto
        {
            Name = constant.Name,
            Number = constant.Number,
            Options = BuildOptions(new EnumValueOptions(), constant.Options),
        }));
        foreach (var range in type.Reserved.SelectMany(ranges => ranges))
        {
            if (range.Name != null)
            {
                descriptor.ReservedName.Add(range.Name);
            }
            else
            {
                // In an enum, "max" means the largest 32-bit number.
                var end = range.To == ProtoRange.MaxNumber ? int.MaxValue : range.To;
                descriptor.ReservedRange.Add(
                    new EnumDescriptorProto.Types.EnumReservedRange { Start = range.From, End = end });
            }
        }

        return descriptor;
    }

    private IEnumerable<Field> BuildExtensions(ProtoMessage owner, string? scope)
    {
        foreach (var extend in owner.Extends)
        {
            foreach (var field in extend.Fields)
            {
                var descriptor = BuildFieldDescriptor(field, scope);
                descriptor.Extendee = GetQualifiedTypeName(extend.Type, scope);
                yield return descriptor;
            }
        }
    }

    private Field BuildFieldDescriptor(ProtoField field, string? scope)
    {
        var descriptor = new Field
        {
            Name = field.Name,
            Number = field.Number,
            JsonName = field.Options.FirstOrDefault(option => option.Name == "json_name")?.Value.Text
                ?? ProtoDescriptors.ToJsonName(field.Name),
            Label = GetLabel(field),
            Options = BuildOptions(new FieldOptions(), field.Options),
        };
        if (field.Options.FirstOrDefault(option => option.Name == "default")?.Value is { } value)
        {
            descriptor.DefaultValue = value.Text ?? value.Word ?? "";
        }

        if (field.KeyType != null)
        {
            descriptor.Type = Field.Types.Type.Message;
            descriptor.TypeName = $".{scope}.{GetMapEntryName(field)}";
        }
        else if (ProtoTypes.Scalars.Contains(field.Type))
        {
            descriptor.Type = Enum.Parse<Field.Types.Type>(field.Type, ignoreCase: true);
        }
        else
        {
            descriptor.Type = GetNamedTypeKind(field, scope);
            descriptor.TypeName = GetQualifiedTypeName(field.Type, scope);
        }

        return descriptor;
    }

    private static Field.Types.Label GetLabel(ProtoField field)
    {
        if (field.Label == "repeated" || field.KeyType != null)
        {
            return Field.Types.Label.Repeated;
        }

        return field.Label == "required" ? Field.Types.Label.Required : Field.Types.Label.Optional;
    }

    private Field.Types.Type GetNamedTypeKind(ProtoField field, string? scope)
    {
        if (field.Group != null)
        {
            return Field.Types.Type.Group;
        }

        var isEnum = types.Find(field.Type, scope)?.Enum != null;
        return isEnum ? Field.Types.Type.Enum : Field.Types.Type.Message;
    }

    private static string GetMapEntryName(ProtoField map)
    {
        // The leading underscore makes the first letter upper case.
        var name = ProtoDescriptors.ToJsonName("_" + map.Name);
        return name + "Entry";
    }

    private string GetQualifiedTypeName(string type, string? scope) =>
        "." + (types.Find(type, scope)?.FullName ?? type.TrimStart('.'));

    /// <summary>Sets the options that Protobuf itself defines. Returns null if none is set.</summary>
    private static T? BuildOptions<T>(T target, IReadOnlyList<ProtoOption> options) where T : class, IMessage
    {
        foreach (var option in options)
        {
            if (target.Descriptor.FindFieldByName(option.Name) is { IsRepeated: false } field
                && ConvertOptionValue(field, option.Value) is { } value)
            {
                field.Accessor.SetValue(target, value);
            }
        }

        return target.CalculateSize() > 0 ? target : null;
    }

    private static object? ConvertOptionValue(FieldDescriptor field, ProtoValue value) => field.FieldType switch
    {
        FieldType.String => value.Text,
        FieldType.Bool => value.Word == "true",
        FieldType.Enum when field.EnumType.FindValueByName(value.Word ?? "") is { } constant =>
            Enum.ToObject(field.EnumType.ClrType, constant.Number),
        FieldType.Int32
            when int.TryParse(
                value.Word, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number) => number,
        _ => null,
    };
}
