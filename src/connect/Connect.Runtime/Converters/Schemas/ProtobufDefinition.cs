using System.Globalization;
using System.Text;
using Milena.Connect.Api;
using Milena.Schemas;

namespace Milena.Connect.Runtime;

/// <summary>
/// Writes one of Connect's schemas as a Protobuf file, with the options that Confluent's converter gives it.
/// </summary>
internal sealed class ProtobufDefinition(ProtoOptionals optionals)
{
    private readonly SortedSet<string> _imports = new(StringComparer.Ordinal);
    private readonly Dictionary<string, Schema> _types = [];
    private readonly HashSet<string> _reservedNames = [];
    private readonly StringBuilder _nestedTypes = new();
    private int _unnamedCount;

    /// <exception cref="DataException">Protobuf cannot represent the schema.</exception>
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
        var messageName = name[(dot + 1)..];

        // Inner structs become nested types of the top-level message, so their names must not collide with its fields.
        _reservedNames.UnionWith(schema.Fields.Select(field => field.Name));
        _reservedNames.Add(messageName);
        var fields = FormatFields(schema);
        var imports = string.Concat(_imports.Select(import => $"import \"{import}\";\n"));
        return $"syntax = \"proto3\";\n{package}{imports}message {messageName} {{\n{fields}{_nestedTypes}}}\n";
    }

    private string NextDefaultName() => ProtoNames.Default + (++_unnamedCount).ToString(CultureInfo.InvariantCulture);

    private string FormatFields(Schema message)
    {
        var text = new StringBuilder();
        var allFields = message.Fields.SelectMany(field => IsUnion(field.Schema) ? field.Schema.Fields : [field]);
        var usedNumbers = allFields.Select(field => FindFieldNumber(field.Schema)).OfType<int>().ToHashSet();
        var nextNumber = 1;
        foreach (var field in message.Fields)
        {
            if (!IsUnion(field.Schema))
            {
                WriteField(field, isInOneof: false);
                continue;
            }

            text.Append("oneof ").Append(field.Schema.Name![ProtoNames.Union.Length..]).Append(" {\n");
            foreach (var member in field.Schema.Fields)
            {
                WriteField(member, isInOneof: true);
            }

            text.Append("}\n");
        }

        return text.ToString();

        void WriteField(Field field, bool isInOneof)
        {
            var number = FindFieldNumber(field.Schema) ?? AllocateNumber();
            text.Append(FormatDeclaration(field, isInOneof, number));
        }

        int AllocateNumber()
        {
            while (usedNumbers.Contains(nextNumber))
            {
                nextNumber++;
            }

            usedNumbers.Add(nextNumber);
            return nextNumber;
        }
    }

    private static bool IsUnion(Schema schema) =>
        schema.Name?.StartsWith(ProtoNames.Union, StringComparison.Ordinal) == true;

    /// <summary>Returns the original field number of a schema that was read from Protobuf; otherwise null.</summary>
    private static int? FindFieldNumber(Schema schema)
    {
        var tag = schema.Parameters.GetValueOrDefault(ProtoNames.Tag);
        return int.TryParse(tag, CultureInfo.InvariantCulture, out var number) ? number : null;
    }

    private string FormatDeclaration(Field field, bool isInOneof, int number)
    {
        var schema = field.Schema;
        var parameters = new List<(string, string)>();
        string type;
        if (schema.Type == SchemaType.Map)
        {
            type = FormatMapType(field, parameters);
        }
        else if (schema.Type == SchemaType.Array)
        {
            var elementSchema = ToElementSchema(field.Name, schema.ValueSchema!);
            type = $"repeated {ResolveTypeName(field.Name, elementSchema, parameters)}";
        }
        else if (isInOneof)
        {
            type = ResolveTypeName(field.Name, schema with { IsOptional = false }, parameters);
        }
        else
        {
            var label = optionals == ProtoOptionals.Labelled && schema.IsOptional ? "optional " : "";
            type = label + ResolveTypeName(field.Name, schema, parameters);
        }

        if (parameters.Count > 0)
        {
            _imports.Add("confluent/meta.proto");
        }

        return string.Create(
            CultureInfo.InvariantCulture,
            $"{type} {field.Name} = {number}{ProtoNames.FormatParameters(parameters)};\n");
    }

    private string FormatMapType(Field field, List<(string, string)> parameters)
    {
        var key = field.Schema.KeySchema;
        if (key is not { Name: null } || !CanBeMapKey(key.Type))
        {
            throw new DataException($"The map '{field.Name}' has keys that Protobuf cannot have: {key}.");
        }

        var keyType = ResolveTypeName(field.Name, key with { IsOptional = false }, []);
        var valueType = ResolveTypeName(field.Name, ToElementSchema(field.Name, field.Schema.ValueSchema!), parameters);

        // For map values, keep only a decimal's precision and non-zero scale. Writing other parameters would change the
        // schemas that are already registered for topics.
        parameters.RemoveAll(parameter => parameter is not ((ProtoNames.Scale, not "0") or (ProtoNames.Precision, _)));
        return $"map<{keyType}, {valueType}>";
    }

    private static bool CanBeMapKey(SchemaType type) =>
        type is SchemaType.String or SchemaType.Boolean
            or SchemaType.Int8 or SchemaType.Int16 or SchemaType.Int32 or SchemaType.Int64;

    private static Schema ToElementSchema(string field, Schema schema)
    {
        if (schema.Type is SchemaType.Array or SchemaType.Map)
        {
            throw new DataException(
                $"The field '{field}' holds lists or maps within others, which Protobuf does not have.");
        }

        return schema with { IsOptional = false };
    }

    private string ResolveTypeName(string field, Schema schema, List<(string, string)> parameters)
    {
        switch (schema.Name)
        {
            case LogicalTypes.Decimal:
                parameters.Add((ProtoNames.Scale, LogicalTypes.ScaleOf(schema).ToString(CultureInfo.InvariantCulture)));
                var precision = ConnectForm.PrecisionOf(schema);
                if (precision > DataType.DefaultPrecision)
                {
                    // Without this parameter, readers would assume the default precision, which is too small.
                    parameters.Add((ProtoNames.Precision, precision.ToString(CultureInfo.InvariantCulture)));
                }

                return ImportType("confluent/type/decimal.proto", ProtoNames.Decimal);
            case LogicalTypes.Date:
                return ImportType("google/type/date.proto", ProtoNames.Date);
            case LogicalTypes.Time:
                return ImportType("google/type/timeofday.proto", ProtoNames.TimeOfDay);
            case LogicalTypes.Timestamp:
                return ImportType("google/protobuf/timestamp.proto", ProtoNames.Timestamp);
        }

        if (schema.Type is SchemaType.Int8 or SchemaType.Int16)
        {
            parameters.Add((ProtoNames.ConnectType, schema.Type.ToString().ToLowerInvariant()));
        }

        var isWrapped = optionals == ProtoOptionals.Wrapped && schema.IsOptional;
        return schema.Type switch
        {
            SchemaType.Struct => DefineMessage(field, schema),
            SchemaType.String when schema.Parameters.TryGetValue(ProtoNames.Enum, out var name) =>
                DefineEnum(name, schema),
            SchemaType.Int8 or SchemaType.Int16 or SchemaType.Int32 => ResolveScalar("int32", "Int32Value"),
            SchemaType.Int64 => ResolveScalar("int64", "Int64Value"),
            SchemaType.Float32 => ResolveScalar("float", "FloatValue"),
            SchemaType.Float64 => ResolveScalar("double", "DoubleValue"),
            SchemaType.Boolean => ResolveScalar("bool", "BoolValue"),
            SchemaType.String => ResolveScalar("string", "StringValue"),
            _ => ResolveScalar("bytes", "BytesValue"),
        };

        string ResolveScalar(string type, string wrapper) =>
            isWrapped ? ImportType("google/protobuf/wrappers.proto", $"google.protobuf.{wrapper}") : type;

        string ImportType(string file, string type)
        {
            _imports.Add(file);
            return type;
        }
    }

    private string DefineMessage(string field, Schema schema)
    {
        var name = schema.Name?.Split('.')[^1] ?? NextDefaultName();
        var isReserved = _reservedNames.Contains(name) && !_types.ContainsKey(name);
        if (name == field || isReserved)
        {
            name += "Message";
        }

        if (TryRegisterType(name, schema))
        {
            var fields = FormatFields(schema);
            _nestedTypes.Append("message ").Append(name).Append(" {\n").Append(fields).Append("}\n");
        }

        return name;
    }

    private string DefineEnum(string name, Schema schema)
    {
        if (TryRegisterType(name, schema))
        {
            _nestedTypes.Append("enum ").Append(name).Append(" {\n");
            foreach (var (parameter, number) in schema.Parameters)
            {
                if (parameter.StartsWith($"{ProtoNames.Enum}.", StringComparison.Ordinal))
                {
                    var symbol = parameter.AsSpan(ProtoNames.Enum.Length + 1);
                    _nestedTypes.Append(symbol).Append(" = ").Append(number).Append(";\n");
                }
            }

            _nestedTypes.Append("}\n");
        }

        return name;
    }

    /// <returns>False if the type is already registered: one that several fields share is defined only once.</returns>
    private bool TryRegisterType(string name, Schema schema)
    {
        var typeSchema = schema with
        {
            IsOptional = false,
            Default = null,
            Doc = null,
            Parameters = schema.Parameters.Where(parameter => parameter.Key != ProtoNames.Tag).ToDictionary()
        };
        if (_types.TryAdd(name, typeSchema))
        {
            return true;
        }

        if (!_types[name].Equals(typeSchema))
        {
            throw new DataException($"Two different types have the name {name}.");
        }

        return false;
    }
}
