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
        Convert.ToBase64String(new ProtoDescriptorWriter(file, types).Write().ToByteArray());

    private FileDescriptorProto Write()
    {
        var written = new FileDescriptorProto { Name = "default" };
        if (file.Package != null)
        {
            written.Package = file.Package;
        }

        if (file.Syntax is not (null or "proto2"))
        {
            written.Syntax = file.IsEdition ? "editions" : file.Syntax;
        }

        if (file.IsEdition)
        {
            written.Edition = Enum.TryParse<Edition>($"_{file.Syntax}", out var edition) ? edition : Edition.Unknown;
        }

        written.Dependency.AddRange(file.Imports.Select(import => import.File));
        written.PublicDependency.AddRange(Enumerable.Range(0, file.Imports.Count).Where(i => file.Imports[i].Kind == "public"));
        written.WeakDependency.AddRange(Enumerable.Range(0, file.Imports.Count).Where(i => file.Imports[i].Kind == "weak"));
        written.Options = Options(new FileOptions(), file.Content.Options);
        written.MessageType.AddRange(file.Content.Messages.Select(message => Write(message, file.Package)));
        written.EnumType.AddRange(file.Content.Enums.Select(Write));
        written.Extension.AddRange(ExtensionsOf(file.Content, file.Package));
        foreach (var service in file.Services)
        {
            var target = new ServiceDescriptorProto { Name = service.Name, Options = Options(new ServiceOptions(), service.Options) };
            target.Method.AddRange(service.Rpcs.Select(rpc => new MethodDescriptorProto
            {
                Name = rpc.Name,
                InputType = FullName(rpc.Request, file.Package),
                OutputType = FullName(rpc.Response, file.Package),
                ClientStreaming = rpc.RequestStreams,
                ServerStreaming = rpc.ResponseStreams,
                Options = Options(new MethodOptions(), rpc.Options),
            }));
            written.Service.Add(target);
        }

        return written;
    }

    private DescriptorProto Write(ProtoMessage message, string? scope)
    {
        scope = ProtoTypes.Within(scope, message.Name);
        var written = new DescriptorProto { Name = message.Name, Options = Options(new MessageOptions(), message.Options) };
        written.Field.AddRange(message.Fields.Select(field => Write(field, scope)));
        foreach (var oneOf in message.OneOfs)
        {
            written.OneofDecl.Add(new OneofDescriptorProto { Name = oneOf.Name });
            foreach (var field in oneOf.Fields)
            {
                var member = Write(field, scope);
                member.OneofIndex = written.OneofDecl.Count - 1;
                written.Field.Add(member);
            }
        }

        // Each optional field of proto3 gets a synthetic oneof. These oneofs come after all real ones.
        var optional = message.Fields.Where(field => file.Syntax == "proto3" && field.Label == "optional").Select(field => field.Number).ToHashSet();
        foreach (var field in written.Field.Where(field => optional.Contains(field.Number)))
        {
            field.Proto3Optional = true;
            field.OneofIndex = written.OneofDecl.Count;
            written.OneofDecl.Add(new OneofDescriptorProto { Name = "_" + field.Name });
        }

        foreach (var map in message.Fields.Where(field => field.KeyType != null))
        {
            var entry = new DescriptorProto { Name = EntryOf(map), Options = new MessageOptions { MapEntry = true } };
            entry.Field.Add(Write(new ProtoField("optional", map.KeyType!, "key", 1, []), scope));
            entry.Field.Add(Write(new ProtoField("optional", map.Type, "value", 2, []), scope));
            written.NestedType.Add(entry);
        }

        written.NestedType.AddRange(message.Messages.Concat(message.AllFields.Select(field => field.Group).OfType<ProtoMessage>())
            .Select(nested => Write(nested, scope)));
        written.EnumType.AddRange(message.Enums.Select(Write));
        written.Extension.AddRange(ExtensionsOf(message, scope));
        foreach (var range in message.Reserved.SelectMany(ranges => ranges))
        {
            if (range.Name != null)
            {
                written.ReservedName.Add(range.Name);
            }
            else
            {
                written.ReservedRange.Add(new DescriptorProto.Types.ReservedRange { Start = range.From, End = range.To + 1 });
            }
        }

        written.ExtensionRange.AddRange(message.Extensions.SelectMany(extension => extension.Ranges)
            .Select(range => new DescriptorProto.Types.ExtensionRange { Start = range.From, End = range.To + 1 }));
        return written;
    }

    private EnumDescriptorProto Write(ProtoEnum type)
    {
        var written = new EnumDescriptorProto { Name = type.Name, Options = Options(new EnumOptions(), type.Options) };
        written.Value.AddRange(type.Constants.Select(constant => new EnumValueDescriptorProto
        {
            Name = constant.Name,
            Number = constant.Number,
            Options = Options(new EnumValueOptions(), constant.Options),
        }));
        var reserved = type.Reserved.SelectMany(ranges => ranges).ToList();
        written.ReservedName.AddRange(reserved.Select(range => range.Name).OfType<string>());
        written.ReservedRange.AddRange(reserved.Where(range => range.Name == null)
            .Select(range => new EnumDescriptorProto.Types.EnumReservedRange
            {
                Start = range.From,
                End = range.To == ProtoRange.MaxNumber ? int.MaxValue : range.To
            }));
        return written;
    }

    private IEnumerable<Field> ExtensionsOf(ProtoMessage owner, string? scope) => owner.Extends.SelectMany(extend => extend.Fields.Select(field =>
    {
        var written = Write(field, scope);
        written.Extendee = FullName(extend.Type, scope);
        return written;
    }));

    private Field Write(ProtoField field, string? scope)
    {
        var written = new Field
        {
            Name = field.Name,
            Number = field.Number,
            JsonName = field.Options.FirstOrDefault(option => option.Name == "json_name")?.Value.Text ?? ProtoDescriptors.JsonNameOf(field.Name),
            Label = field.Label == "repeated" || field.KeyType != null ? Field.Types.Label.Repeated
                : field.Label == "required" ? Field.Types.Label.Required
                : Field.Types.Label.Optional,
            Options = Options(new FieldOptions(), field.Options),
        };
        if (field.Options.FirstOrDefault(option => option.Name == "default")?.Value is { } value)
        {
            written.DefaultValue = value.Text ?? value.Word ?? "";
        }

        if (field.KeyType != null)
        {
            written.Type = Field.Types.Type.Message;
            written.TypeName = $".{scope}.{EntryOf(field)}";
        }
        else if (ProtoTypes.Scalars.Contains(field.Type))
        {
            written.Type = Enum.Parse<Field.Types.Type>(field.Type, ignoreCase: true);
        }
        else
        {
            written.Type = field.Group != null ? Field.Types.Type.Group
                : types.Find(field.Type, scope)?.Enum != null ? Field.Types.Type.Enum
                : Field.Types.Type.Message;
            written.TypeName = FullName(field.Type, scope);
        }

        return written;
    }

    private static string EntryOf(ProtoField map)
    {
        var name = ProtoDescriptors.JsonNameOf("_" + map.Name);
        return name + "Entry";
    }

    private string FullName(string type, string? scope) => "." + (types.Find(type, scope)?.FullName ?? type.TrimStart('.'));

    /// <summary>Sets the options that Protobuf itself defines. Returns null if none is set.</summary>
    private static T? Options<T>(T target, IReadOnlyList<ProtoOption> options) where T : class, IMessage
    {
        foreach (var option in options)
        {
            if (target.Descriptor.FindFieldByName(option.Name) is { IsRepeated: false } field && ValueOf(field, option.Value) is { } value)
            {
                field.Accessor.SetValue(target, value);
            }
        }

        return target.CalculateSize() > 0 ? target : null;
    }

    private static object? ValueOf(FieldDescriptor field, ProtoValue value) => field.FieldType switch
    {
        FieldType.String => value.Text,
        FieldType.Bool => value.Word == "true",
        FieldType.Enum when field.EnumType.FindValueByName(value.Word ?? "") is { } constant =>
            Enum.ToObject(field.EnumType.ClrType, constant.Number),
        FieldType.Int32 when int.TryParse(value.Word, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number) => number,
        _ => null,
    };
}
