using System.Globalization;
using System.Text;
using Milena.Schemas;

namespace Milena.Sql.Formats;

/// <summary>Writes columns as the Protobuf file that ksqlDB registers for them.</summary>
/// <param name="nulls">How null is distinguished from 0 and the empty string: OPTIONAL, WRAPPER, or null for not at all.</param>
internal sealed class ProtoDefinition(string? nulls)
{
    private const string DefaultName = "ConnectDefault";

    private readonly SortedSet<string> _imports = new(StringComparer.Ordinal);
    private int _unnamed;

    /// <param name="name">The name of the message, with its package; null for the default name.</param>
    /// <exception cref="SqlException">Protobuf cannot hold a column.</exception>
    public string Write(StructType row, string? name)
    {
        var full = name is null || name.StartsWith(DefaultName, StringComparison.Ordinal) ? NextName() : name;
        var dot = full.LastIndexOf('.');
        foreach (var part in full.Split('.'))
        {
            CheckName(part);
        }

        var message = MessageOf(full[(dot + 1)..], row.Fields);
        return "syntax = \"proto3\";\n"
            + $"{(dot < 0 ? "" : $"package {full[..dot]};\n")}{string.Concat(_imports.Select(import => $"import \"{import}\";\n"))}{message}";
    }

    private string NextName() => DefaultName + (++_unnamed).ToString(CultureInfo.InvariantCulture);

    /// <summary>Writes a message. The nested messages that its fields need follow the fields.</summary>
    private string MessageOf(string name, IReadOnlyList<(string Name, SqlType Type)> fields)
    {
        var declarations = new StringBuilder();
        var inner = new StringBuilder();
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
                _ => (nulls == "OPTIONAL" ? "optional " : "", type),
            };
            declarations.Append(
                CultureInfo.InvariantCulture, $"{label}{TypeOf(item, isItem: type is ArrayType, inner)} {field} = {i + 1}{OptionsOf(item)};\n");
        }

        return $"message {name} {{\n{declarations}{inner}}}\n";
    }

    /// <summary>Checks a name before it becomes part of a Protobuf file, because a name in backticks can contain any characters.</summary>
    private static void CheckName(string name)
    {
        if (name.Length == 0 || char.IsAsciiDigit(name[0]) || !name.All(character => char.IsAsciiLetterOrDigit(character) || character == '_'))
        {
            throw new SqlException(
                $"Schema is not compatible with PROTOBUF: the name `{name}` does not consist of letters, digits and '_', or starts with a digit.");
        }
    }

    private static string OptionsOf(SqlType type) => type is not DecimalType digits ? "" : string.Create(
        CultureInfo.InvariantCulture,
        $" [{ProtoNames.MetaOption} = {{ params: [{{ value: \"{digits.Precision}\", key: \"precision\" }}, {{ value: \"{digits.Scale}\", key: \"scale\" }}] }}]");

    private string TypeOf(SqlType type, bool isItem, StringBuilder inner)
    {
        switch (type)
        {
            case StructType row:
                var name = NextName();
                inner.Append(MessageOf(name, row.Fields));
                return name;
            case MapType map:
                var entry = NextName() + ProtoNames.Entry;
                inner.Append(MessageOf(entry, [("key", map.Key), ("value", map.Value)]));
                return entry;
            case DecimalType:
                return Import("confluent/type/decimal.proto", ProtoNames.Decimal);
        }

        return type == SqlType.Date ? Import("google/type/date.proto", ProtoNames.Date)
            : type == SqlType.Time ? Import("google/type/timeofday.proto", ProtoNames.TimeOfDay)
            : type == SqlType.Timestamp ? Import("google/protobuf/timestamp.proto", ProtoNames.Timestamp)
            : type == SqlType.Integer ? Scalar("int32", "Int32Value")
            : type == SqlType.Bigint ? Scalar("int64", "Int64Value")
            : type == SqlType.Double ? Scalar("double", "DoubleValue")
            : type == SqlType.Boolean ? Scalar("bool", "BoolValue")
            : type == SqlType.String ? Scalar("string", "StringValue")
            : Scalar("bytes", "BytesValue");

        string Scalar(string plain, string wrapper) =>
            nulls == "WRAPPER" && !isItem ? Import("google/protobuf/wrappers.proto", $"google.protobuf.{wrapper}") : plain;

        string Import(string file, string imported)
        {
            _imports.Add(file);
            return imported;
        }
    }
}
