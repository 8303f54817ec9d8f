using System.Globalization;
using System.Text;
using Milena.Connect.Api;
using Milena.Schemas;

namespace Milena.Connect.Runtime;

/// <summary>Writes one of Connect's schemas as a Protobuf file, with the options that Confluent's converter gives it.</summary>
internal sealed class ProtobufDefinition(ProtoOptionals optionals)
{
    private readonly SortedSet<string> _imports = new(StringComparer.Ordinal);
    private readonly Dictionary<string, Schema> _types = [];
    private readonly HashSet<string> _taken = [];
    private readonly StringBuilder _inner = new();
    private int _unnamed;

    /// <exception cref="DataException">Protobuf cannot hold it.</exception>
    public string Write(Schema schema)
    {
        if (schema.Type != SchemaType.Struct)
        {
            throw new DataException(
                $"Protobuf has messages only, and this schema is {schema}. The transform HoistField puts such values into a struct.");
        }

        var name = schema.Name ?? NextDefaultName();
        var dot = name.LastIndexOf('.');
        var package = dot < 0 ? "" : $"package {name[..dot]};\n";
        // The messages of other structs are nested in the first one, so their names must not collide with its fields.
        _taken.UnionWith(schema.Fields.Select(field => field.Name));
        _taken.Add(name[(dot + 1)..]);
        var fields = FieldsOf(schema);
        var imports = string.Concat(_imports.Select(import => $"import \"{import}\";\n"));
        return $"syntax = \"proto3\";\n{package}{imports}message {name[(dot + 1)..]} {{\n{fields}{_inner}}}\n";
    }

    private string NextDefaultName() => ProtoNames.Default + (++_unnamed).ToString(CultureInfo.InvariantCulture);

    private string FieldsOf(Schema message)
    {
        var text = new StringBuilder();
        var used = message.Fields.SelectMany(field => IsUnion(field.Schema) ? field.Schema.Fields : [field]).Select(field => NumberOf(field.Schema))
            .OfType<int>().ToHashSet();
        var next = 1;
        foreach (var field in message.Fields)
        {
            if (!IsUnion(field.Schema))
            {
                WriteField(field, isMember: false);
                continue;
            }

            text.Append("oneof ").Append(field.Schema.Name![ProtoNames.Union.Length..]).Append(" {\n");
            foreach (var member in field.Schema.Fields)
            {
                WriteField(member, isMember: true);
            }

            text.Append("}\n");
        }

        return text.ToString();

        void WriteField(Field field, bool isMember)
        {
            var number = NumberOf(field.Schema);
            while (number is null && !used.Add(next))
            {
                next++;
            }

            text.Append(DeclarationOf(field, isMember)(number ?? next));
        }
    }

    private static bool IsUnion(Schema schema) => schema.Name?.StartsWith(ProtoNames.Union, StringComparison.Ordinal) == true;

    /// <summary>Schemas that come from Protobuf know the numbers of their fields.</summary>
    private static int? NumberOf(Schema schema) =>
        schema.Parameters.TryGetValue(ProtoNames.Tag, out var text) && int.TryParse(text, CultureInfo.InvariantCulture, out var number)
            ? number
            : null;

    private Func<int, string> DeclarationOf(Field field, bool isMember)
    {
        var schema = field.Schema;
        var parameters = new List<(string, string)>();
        string type;
        if (schema.Type == SchemaType.Map)
        {
            if (schema.KeySchema is not
                {
                    Type: SchemaType.String or SchemaType.Boolean or SchemaType.Int8 or SchemaType.Int16 or SchemaType.Int32 or SchemaType.Int64,
                    Name: null
                } key)
            {
                throw new DataException($"The map '{field.Name}' has keys that Protobuf cannot have: {schema.KeySchema}.");
            }

            type = $"map<{TypeOf(field.Name, key with { IsOptional = false }, [])}, "
                + $"{TypeOf(field.Name, Single(field.Name, schema.ValueSchema!), parameters)}>";

            // Only the digits of decimals are needed for the values. Other parameters would change the schemas that topics have.
            parameters.RemoveAll(parameter => parameter is not ((ProtoNames.Scale, not "0") or (ProtoNames.Precision, _)));
        }
        else if (schema.Type == SchemaType.Array)
        {
            type = $"repeated {TypeOf(field.Name, Single(field.Name, schema.ValueSchema!), parameters)}";
        }
        else
        {
            var isMarked = optionals == ProtoOptionals.Labelled && schema.IsOptional && !isMember;
            type = (isMarked ? "optional " : "") + TypeOf(field.Name, isMember ? schema with { IsOptional = false } : schema, parameters);
        }

        if (parameters.Count > 0)
        {
            _imports.Add("confluent/meta.proto");
        }

        return number => string.Create(CultureInfo.InvariantCulture, $"{type} {field.Name} = {number}{ProtoNames.Write(parameters)};\n");
    }

    private static Schema Single(string field, Schema schema)
    {
        if (schema.Type is SchemaType.Array or SchemaType.Map)
        {
            throw new DataException($"The field '{field}' holds lists or maps within others, which Protobuf does not have.");
        }

        return schema with { IsOptional = false };
    }

    private string TypeOf(string field, Schema schema, List<(string, string)> parameters)
    {
        switch (schema.Name)
        {
            case LogicalTypes.Decimal:
                parameters.Add((ProtoNames.Scale, LogicalTypes.ScaleOf(schema).ToString(CultureInfo.InvariantCulture)));
                if (ConnectForm.PrecisionOf(schema) is > DataType.DefaultPrecision and var precision)
                {
                    // Readers assume the default, which would be too small.
                    parameters.Add((ProtoNames.Precision, precision.ToString(CultureInfo.InvariantCulture)));
                }

                return Import("confluent/type/decimal.proto", ProtoNames.Decimal);
            case LogicalTypes.Date:
                return Import("google/type/date.proto", ProtoNames.Date);
            case LogicalTypes.Time:
                return Import("google/type/timeofday.proto", ProtoNames.TimeOfDay);
            case LogicalTypes.Timestamp:
                return Import("google/protobuf/timestamp.proto", ProtoNames.Timestamp);
        }

        if (schema.Type is SchemaType.Int8 or SchemaType.Int16)
        {
            parameters.Add((ProtoNames.ConnectType, schema.Type.ToString().ToLowerInvariant()));
        }

        var isWrapped = optionals == ProtoOptionals.Wrapped && schema.IsOptional;
        return schema.Type switch
        {
            SchemaType.Struct => MessageOf(field, schema),
            SchemaType.String when schema.Parameters.TryGetValue(ProtoNames.Enum, out var name) => EnumOf(name, schema),
            SchemaType.Int8 or SchemaType.Int16 or SchemaType.Int32 => Scalar("int32", "Int32Value"),
            SchemaType.Int64 => Scalar("int64", "Int64Value"),
            SchemaType.Float32 => Scalar("float", "FloatValue"),
            SchemaType.Float64 => Scalar("double", "DoubleValue"),
            SchemaType.Boolean => Scalar("bool", "BoolValue"),
            SchemaType.String => Scalar("string", "StringValue"),
            _ => Scalar("bytes", "BytesValue"),
        };

        string Scalar(string type, string wrapper) => isWrapped ? Import("google/protobuf/wrappers.proto", $"google.protobuf.{wrapper}") : type;

        string Import(string file, string type)
        {
            _imports.Add(file);
            return type;
        }
    }

    private string MessageOf(string field, Schema schema)
    {
        var name = schema.Name is { } full ? full[(full.LastIndexOf('.') + 1)..] : NextDefaultName();
        if (name == field || (_taken.Contains(name) && !_types.ContainsKey(name)))
        {
            name += "Message";
        }

        if (IsNew(name, schema))
        {
            var fields = FieldsOf(schema);
            _inner.Append("message ").Append(name).Append(" {\n").Append(fields).Append("}\n");
        }

        return name;
    }

    private string EnumOf(string name, Schema schema)
    {
        if (IsNew(name, schema))
        {
            _inner.Append("enum ").Append(name).Append(" {\n");
            foreach (var (parameter, number) in schema.Parameters)
            {
                if (parameter.StartsWith($"{ProtoNames.Enum}.", StringComparison.Ordinal))
                {
                    _inner.Append(parameter, ProtoNames.Enum.Length + 1, parameter.Length - ProtoNames.Enum.Length - 1).Append(" = ").Append(number)
                        .Append(";\n");
                }
            }

            _inner.Append("}\n");
        }

        return name;
    }

    /// <summary>A type that several fields have is defined once.</summary>
    private bool IsNew(string name, Schema schema)
    {
        var bare = schema with
        {
            IsOptional = false,
            Default = null,
            Doc = null,
            Parameters = schema.Parameters.Where(parameter => parameter.Key != ProtoNames.Tag).ToDictionary()
        };
        return _types.TryAdd(name, bare)
            || (_types[name].Equals(bare) ? false : throw new DataException($"Two different types have the name {name}."));
    }
}
