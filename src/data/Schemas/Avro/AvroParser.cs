using System.Globalization;

namespace Milena.Schemas;

/// <summary>
/// Parses the JSON of Avro schemas. To resolve references, first parse the referenced schemas with the same instance.
/// </summary>
/// <remarks>
/// Parses in two passes. The first collects the names, so that a type may be used before its definition, as the Java
/// Avro library permits. The stored text defines each type at its first use, so that all other libraries can read it.
/// </remarks>
internal sealed class AvroParser
{
    private static readonly HashSet<string> AttributesOfTypes =
        ["doc", "fields", "items", "name", "namespace", "size", "symbols", "values", "type", "aliases"];
    private static readonly HashSet<string> AttributesOfEnums = [.. AttributesOfTypes, "default"];
    private static readonly HashSet<string> AttributesOfFields = ["default", "doc", "name", "order", "type", "aliases"];

    private static readonly Dictionary<string, AvroKind> Primitives =
        Enum.GetValues<AvroKind>()
            .Where(kind => kind <= AvroKind.String)
            .ToDictionary(kind => kind.ToString().ToLowerInvariant());

    private readonly Dictionary<string, AvroType> _types = [];
    private readonly Dictionary<JsonData, AvroType> _typeByDeclaration = new(ReferenceEqualityComparer.Instance);
    private readonly List<(AvroType First, AvroType Second)> _redefinitions = [];
    private readonly List<(AvroField Field, string Place)> _defaults = [];
    private readonly List<string> _pathSegments = [];
    private bool _isStrict;

    /// <param name="isStrict">Whether to check defaults and namespaces, and to allow only ASCII in names.</param>
    public AvroType Parse(string text, bool isStrict)
    {
        _isStrict = isStrict;
        var json = JsonText.Read(text);
        DeclareNamedTypes(json, currentNamespace: null);
        var type = ReadType(json, currentNamespace: null);
        CheckRedefinitionsAreEqual();
        if (isStrict)
        {
            CheckDefaults();
        }

        _typeByDeclaration.Clear();
        _redefinitions.Clear();
        _defaults.Clear();
        return type;
    }

    private void CheckRedefinitionsAreEqual()
    {
        foreach (var (first, second) in _redefinitions)
        {
            if (AvroWriter.WriteComparableDefinition(first) != AvroWriter.WriteComparableDefinition(second))
            {
                throw new InvalidSchemaException($"The type {first.Name!.Full} is defined twice, and differently.");
            }
        }
    }

    private void CheckDefaults()
    {
        var defaults = new AvroDefaults();
        foreach (var (field, place) in _defaults)
        {
            if (!defaults.IsValidDefault(field.Type, field.Default!))
            {
                throw new InvalidSchemaException(
                    $"{place}: the default of the field '{field.Name}' is not of its type, {field.Type.BranchName}.");
            }
        }
    }

    private void DeclareNamedTypes(JsonData json, string? currentNamespace)
    {
        foreach (var branch in json.Items)
        {
            DeclareNamedTypes(branch, currentNamespace);
        }

        var kind = json.TextOf("type") switch
        {
            "record" or "error" => AvroKind.Record,
            "enum" => AvroKind.Enum,
            "fixed" => AvroKind.Fixed,
            _ => AvroKind.Null,
        };
        if (kind != AvroKind.Null && json.TextOf("name") is { } name)
        {
            var type = new AvroType(kind, AvroName.Of(name, json.TextOf("namespace") ?? currentNamespace));
            _typeByDeclaration[json] = type;
            _types.TryAdd(type.Name!.Full, type);
            currentNamespace = type.Name.Space;
        }

        var fieldTypes = json["fields"]?.Items.Select(field => field["type"]) ?? [];
        var nestedTypes = fieldTypes.Append(json["items"]).Append(json["values"]);
        foreach (var type in nestedTypes)
        {
            if (type != null)
            {
                DeclareNamedTypes(type, currentNamespace);
            }
        }
    }

    private AvroType ReadType(JsonData json, string? currentNamespace) => json.Kind switch
    {
        JsonKind.Text => ResolveTypeName(json.Text, currentNamespace),
        JsonKind.Array => ReadUnion(json, currentNamespace),
        JsonKind.Object => ReadObject(json, currentNamespace),
        _ => throw CreateSchemaError($"{json.Text} is no type"),
    };

    private AvroType ResolveTypeName(string name, string? currentNamespace)
    {
        if (Primitives.TryGetValue(name, out var kind))
        {
            return new AvroType(kind);
        }

        return _types.GetValueOrDefault(AvroName.Of(name, currentNamespace).Full) ?? _types.GetValueOrDefault(name)
            ?? throw CreateSchemaError($"the type '{name}' is not defined");
    }

    private AvroType ReadUnion(JsonData json, string? currentNamespace)
    {
        var branches = new List<AvroType>();
        foreach (var (index, branch) in json.Items.Index())
        {
            branches.Add(
                ReadAtPath(index.ToString(CultureInfo.InvariantCulture), () => ReadType(branch, currentNamespace)));
        }

        if (branches.Any(branch => branch.Kind == AvroKind.Union))
        {
            throw CreateSchemaError("a union holds a union");
        }

        var duplicate = branches.GroupBy(branch => branch.BranchName).FirstOrDefault(group => group.Count() > 1);
        if (duplicate is not null)
        {
            throw CreateSchemaError($"the union holds '{duplicate.Key}' twice");
        }

        return new AvroType(AvroKind.Union) { Parts = branches };
    }

    private AvroType ReadObject(JsonData json, string? currentNamespace)
    {
        var kind = json.TextOf("type") ?? throw CreateSchemaError("the object has no 'type' that is a string");
        switch (kind)
        {
            case "array":
            case "map":
                var member = kind == "array" ? "items" : "values";
                var part = json[member] ?? throw CreateSchemaError($"the {kind} has no '{member}'");
                return new AvroType(kind == "array" ? AvroKind.Array : AvroKind.Map)
                {
                    Parts = [ReadAtPath(member, () => ReadType(part, currentNamespace))],
                    Properties = ReadCustomProperties(json, AttributesOfTypes),
                };
            case "record" or "error" or "enum" or "fixed":
                return ReadNamedType(json, kind);
            default:
                if (Primitives.TryGetValue(kind, out var primitive))
                {
                    return new AvroType(primitive) { Properties = ReadCustomProperties(json, AttributesOfTypes) };
                }

                // An object may also stand for a type that is defined elsewhere.
                return ResolveTypeName(kind, currentNamespace);
        }
    }

    private AvroType ReadNamedType(JsonData json, string kind)
    {
        if (!_typeByDeclaration.TryGetValue(json, out var type))
        {
            throw CreateSchemaError($"the {kind} has no 'name'");
        }

        var name = type.Name!;
        CheckName(name);
        if (Primitives.ContainsKey(name.Full))
        {
            throw CreateSchemaError($"a {kind} has the name of the primitive type '{name.Full}'");
        }

        type.Doc = json.TextOf("doc");
        type.IsError = kind == "error";
        type.Aliases = [.. ReadAliases(json).Select(alias => AvroName.Of(alias, name.Space)).Distinct()];
        var standardAttributes = type.Kind == AvroKind.Enum ? AttributesOfEnums : AttributesOfTypes;
        type.Properties = ReadCustomProperties(json, standardAttributes);
        switch (type.Kind)
        {
            case AvroKind.Record:
                ReadFields(json, type);
                break;
            case AvroKind.Enum:
                ReadSymbols(json, type);
                break;
            default:
                type.Size = ReadFixedSize(json, name);
                break;
        }

        var firstDefinition = _types[name.Full];
        if (firstDefinition != type)
        {
            _redefinitions.Add((firstDefinition, type));
        }

        return firstDefinition;
    }

    private int ReadFixedSize(JsonData json, AvroName name)
    {
        if (json["size"] is { Kind: JsonKind.Number } size
            && int.TryParse(size.Text, NumberStyles.None, CultureInfo.InvariantCulture, out var bytes))
        {
            return bytes;
        }

        throw CreateSchemaError($"the fixed '{name.Full}' has no 'size' that is a whole number");
    }

    private void ReadFields(JsonData json, AvroType record)
    {
        if (json["fields"] is not { Kind: JsonKind.Array } fields)
        {
            throw CreateSchemaError($"the record '{record.Name!.Full}' has no 'fields' that are an array");
        }

        var byName = new Dictionary<string, AvroField>();
        var inOrder = new List<AvroField>();
        foreach (var (position, fieldJson) in fields.Items.Index())
        {
            var path = string.Create(CultureInfo.InvariantCulture, $"fields/{position}");
            inOrder.Add(ReadAtPath(path, () => ReadUniqueField(fieldJson, position)));
        }

        record.Fields = inOrder;
        record.FieldsByName = byName;
        record.RequiredFieldCount = record.Fields.Count(field => field.Default == null);

        AvroField ReadUniqueField(JsonData fieldJson, int position)
        {
            var field = ReadField(fieldJson, record, position);
            if (!byName.TryAdd(field.Name, field))
            {
                throw CreateSchemaError($"the record '{record.Name!.Full}' has two fields '{field.Name}'");
            }

            return field;
        }
    }

    private AvroField ReadField(JsonData json, AvroType record, int position)
    {
        var name = json.TextOf("name") ?? throw CreateSchemaError($"a field of '{record.Name!.Full}' has no 'name'");
        CheckName(name);
        var typeJson = json["type"] ?? throw CreateSchemaError($"the field '{name}' has no 'type'");
        var order = json["order"]?.Text.ToLowerInvariant() ?? "ascending";
        if (order is not ("ascending" or "descending" or "ignore"))
        {
            throw CreateSchemaError($"the field '{name}' has an 'order' other than ascending, descending and ignore");
        }

        var type = ReadAtPath("type", () => ReadType(typeJson, record.Name!.Space));
        var field = new AvroField(name, type, position)
        {
            Doc = json.TextOf("doc"),
            Default = ReadDefault(json, type),
            Order = order,
            Aliases = [.. ReadAliases(json).Distinct()],
            Properties = ReadCustomProperties(json, AttributesOfFields),
        };
        if (field.Default != null)
        {
            _defaults.Add((field, CurrentPath));
        }

        return field;
    }

    /// <summary>JSON has no NaN and no infinity, so floating-point defaults may be written as strings.</summary>
    private static JsonData? ReadDefault(JsonData field, AvroType type)
    {
        if (type.Kind is AvroKind.Float or AvroKind.Double
            && field.TextOf("default") is { } text
            && double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var number))
        {
            return JsonData.OfNumber(number.ToString("R", CultureInfo.InvariantCulture));
        }

        return field["default"];
    }

    private void ReadSymbols(JsonData json, AvroType type)
    {
        var name = type.Name!.Full;
        if (json["symbols"] is not { Kind: JsonKind.Array } symbols
            || symbols.Items.Any(symbol => symbol.Kind != JsonKind.Text))
        {
            throw CreateSchemaError($"the enum '{name}' has no 'symbols' that are an array of strings");
        }

        var seen = new HashSet<string>();
        foreach (var symbol in symbols.Items)
        {
            CheckName(symbol.Text);
            if (!seen.Add(symbol.Text))
            {
                throw CreateSchemaError($"the enum '{name}' has the symbol '{symbol.Text}' twice");
            }
        }

        type.SetSymbols([.. symbols.Items.Select(symbol => symbol.Text)]);
        type.DefaultSymbol = json.TextOf("default");
        var isDefaultASymbol = type.DefaultSymbol != null && seen.Contains(type.DefaultSymbol);
        if (json["default"] != null && !isDefaultASymbol)
        {
            throw CreateSchemaError($"the default of the enum '{name}' is none of its symbols");
        }
    }

    private IEnumerable<string> ReadAliases(JsonData json)
    {
        if (json["aliases"] is not { } aliases)
        {
            return [];
        }

        if (aliases.Kind != JsonKind.Array || !aliases.Items.All(alias => alias.Kind == JsonKind.Text))
        {
            throw CreateSchemaError("'aliases' is no array of strings");
        }

        return aliases.Items.Select(alias => alias.Text);
    }

    private static OrderedDictionary<string, JsonData> ReadCustomProperties(
        JsonData json, HashSet<string> attributes) =>
        new(json.Members.Where(member => !attributes.Contains(member.Key)));

    private void CheckName(AvroName name)
    {
        CheckName(name.Name);
        if (_isStrict && name.Space != null)
        {
            foreach (var part in name.Space.Split('.'))
            {
                CheckName(part);
            }
        }
    }

    private void CheckName(string name)
    {
        if (name.Length == 0 || !IsLetterOrUnderscore(name[0]) || !name.All(IsNameCharacter))
        {
            throw CreateSchemaError(
                $"the name '{name}' does not consist of letters, digits and '_', or starts with a digit");
        }
    }

    private bool IsLetterOrUnderscore(char c)
    {
        // Registries once accepted non-ASCII letters, so registered schemas may contain them.
        var isLetter = _isStrict ? char.IsAsciiLetter(c) : char.IsLetter(c);
        return isLetter || c == '_';
    }

    private bool IsNameCharacter(char c)
    {
        var isDigit = _isStrict ? char.IsAsciiDigit(c) : char.IsDigit(c);
        return isDigit || IsLetterOrUnderscore(c);
    }

    private string CurrentPath => "/" + string.Join('/', _pathSegments);

    private InvalidSchemaException CreateSchemaError(string reason) => new($"{CurrentPath}: {reason}.");

    private T ReadAtPath<T>(string segment, Func<T> read)
    {
        _pathSegments.Add(segment);
        var result = read();
        _pathSegments.RemoveAt(_pathSegments.Count - 1);
        return result;
    }
}
