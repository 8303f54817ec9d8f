using System.Globalization;
using System.Text;
using Milena.Schemas;

namespace Milena.Sql.Formats;

/// <summary>Writes columns as the Protobuf file that ksqlDB registers for them.</summary>
/// <param name="nullableRepresentation">
/// How null is distinguished from 0 and the empty string: OPTIONAL, WRAPPER, or null for not at all.
/// </param>
internal sealed class ProtoDefinition(string? nullableRepresentation)
{
    private const string DefaultName = "ConnectDefault";

    private readonly SortedSet<string> _imports = new(StringComparer.Ordinal);
    private int _generatedNameCount;

    /// <param name="name">The name of the message, with its package; null for the default name.</param>
    /// <exception cref="SqlException">Protobuf cannot hold a column.</exception>
    public string Write(StructType row, string? name)
    {
        var fullName = name is null || name.StartsWith(DefaultName, StringComparison.Ordinal)
            ? GenerateMessageName()
            : name;
        var dot = fullName.LastIndexOf('.');
        foreach (var part in fullName.Split('.'))
        {
            CheckName(part);
        }

        var message = FormatMessage(fullName[(dot + 1)..], row.Fields);
        var package = dot < 0 ? "" : $"package {fullName[..dot]};\n";
        var imports = string.Concat(_imports.Select(import => $"import \"{import}\";\n"));
        return "syntax = \"proto3\";\n" + package + imports + message;
    }

    private string GenerateMessageName()
    {
        _generatedNameCount++;
        return DefaultName + _generatedNameCount.ToString(CultureInfo.InvariantCulture);
    }

    /// <summary>Writes a message. The nested messages that its fields need follow the fields.</summary>
    private string FormatMessage(string name, IReadOnlyList<(string Name, SqlType Type)> fields)
    {
        var declarations = new StringBuilder();
        var nestedMessages = new StringBuilder();
        for (var i = 0; i < fields.Count; i++)
        {
            var (field, type) = fields[i];
            CheckName(field);
            var (label, item) = type switch
            {
                ArrayType { Item: ArrayType or MapType } =>
                    throw new SqlException($"Protobuf has no lists of lists or maps, and `{field}` is {type}."),
                ArrayType array => ("repeated ", array.Item),
                MapType => ("repeated ", type),
                _ when nullableRepresentation == "OPTIONAL" => ("optional ", type),
                _ => ("", type),
            };
            var typeName = DeclareType(item, isArrayItem: type is ArrayType, nestedMessages);
            declarations.Append(
                CultureInfo.InvariantCulture, $"{label}{typeName} {field} = {i + 1}{FormatFieldOptions(item)};\n");
        }

        return $"message {name} {{\n{declarations}{nestedMessages}}}\n";
    }

    /// <summary>
    /// Checks a name before it becomes part of a Protobuf file, because a name in backticks can contain any characters.
    /// </summary>
    private static void CheckName(string name)
    {
        var hasValidCharacters = name.All(character => char.IsAsciiLetterOrDigit(character) || character == '_');
        if (name.Length == 0 || char.IsAsciiDigit(name[0]) || !hasValidCharacters)
        {
            throw new SqlException(
                $"Schema is not compatible with PROTOBUF: the name `{name}` does not consist of letters, digits and '_', or starts with a digit.");
        }
    }

    private static string FormatFieldOptions(SqlType type)
    {
        if (type is not DecimalType decimalType)
        {
            return "";
        }

        var precision = FormatParameter("precision", decimalType.Precision);
        var scale = FormatParameter("scale", decimalType.Scale);
        return $" [{ProtoNames.MetaOption} = {{ params: [{precision}, {scale}] }}]";

        static string FormatParameter(string key, int value) =>
            string.Create(CultureInfo.InvariantCulture, $"{{ value: \"{value}\", key: \"{key}\" }}");
    }

    /// <summary>Returns the Protobuf name of a type, and adds the nested message or import that it needs.</summary>
    private string DeclareType(SqlType type, bool isArrayItem, StringBuilder nestedMessages)
    {
        switch (type)
        {
            case StructType row:
                var name = GenerateMessageName();
                nestedMessages.Append(FormatMessage(name, row.Fields));
                return name;
            case MapType map:
                var entry = GenerateMessageName() + ProtoNames.Entry;
                nestedMessages.Append(FormatMessage(entry, [("key", map.Key), ("value", map.Value)]));
                return entry;
            case DecimalType:
                return ImportType("confluent/type/decimal.proto", ProtoNames.Decimal);
        }

        return type switch
        {
            _ when type == SqlType.Date => ImportType("google/type/date.proto", ProtoNames.Date),
            _ when type == SqlType.Time => ImportType("google/type/timeofday.proto", ProtoNames.TimeOfDay),
            _ when type == SqlType.Timestamp => ImportType("google/protobuf/timestamp.proto", ProtoNames.Timestamp),
            _ when type == SqlType.Integer => ChooseScalar("int32", "Int32Value"),
            _ when type == SqlType.Bigint => ChooseScalar("int64", "Int64Value"),
            _ when type == SqlType.Double => ChooseScalar("double", "DoubleValue"),
            _ when type == SqlType.Boolean => ChooseScalar("bool", "BoolValue"),
            _ when type == SqlType.String => ChooseScalar("string", "StringValue"),
            _ => ChooseScalar("bytes", "BytesValue"),
        };

        string ChooseScalar(string primitive, string wrapper)
        {
            if (nullableRepresentation != "WRAPPER" || isArrayItem)
            {
                return primitive;
            }

            return ImportType("google/protobuf/wrappers.proto", $"google.protobuf.{wrapper}");
        }

        string ImportType(string file, string typeName)
        {
            _imports.Add(file);
            return typeName;
        }
    }
}
