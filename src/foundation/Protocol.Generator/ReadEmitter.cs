using System;
using System.Collections.Generic;
using System.Linq;

namespace Milena.Protocol.Generator;

/// <summary>
/// Emits the Read method of a message or struct. The emitted method never throws; the reader records the first error.
/// </summary>
internal sealed class ReadEmitter(CodeWriter code, TypeNames names, MessageSpec message)
{
    public void Emit(string className, List<FieldSpec> fields, Versions versions)
    {
        code.Open($"internal static {className} Read(ref ProtocolReader reader, short version)");
        code.Line($"var message = new {className}();");
        code.Line($"var flexible = {TypeNames.FormatBoolean(message.Flexible, versions)};");
        foreach (var field in fields)
        {
            EmitIfUntagged(field, versions, () => EmitField(field, versions));
        }

        if (message.Flexible.Overlaps(versions))
        {
            code.Open("if (flexible)");
            EmitTagged(fields.Where(field => field.Tag >= 0).ToList(), versions);
            code.Close();
        }

        code.Line("return message;");
        code.Close();
    }

    /// <summary>
    /// Emits code for the versions in which a field is untagged. In its tagged versions it is read with the tags.
    /// </summary>
    private void EmitIfUntagged(FieldSpec field, Versions versions, Action body)
    {
        var condition = TypeNames.FormatCondition(field.GetUntaggedVersions(), versions);
        if (condition == "false")
        {
            return;
        }

        if (condition.Length > 0)
        {
            code.Open($"if ({condition})");
        }

        body();
        if (condition.Length > 0)
        {
            code.Close();
        }
    }

    private void EmitTagged(List<FieldSpec> tagged, Versions versions)
    {
        if (tagged.Count == 0)
        {
            code.Line("reader.SkipTaggedFields();");
            return;
        }

        code.Line("var count = reader.ReadTagCount();");
        code.Line("var previous = -1;");
        code.Open("for (var index = 0; index < count && !reader.Failed; index++)");
        code.Line("var tag = reader.ReadTag(ref previous, out var end);");
        code.Open("switch (tag)");
        foreach (var field in tagged)
        {
            var condition = TypeNames.FormatCondition(field.Tagged, versions);
            var guard = condition.Length > 0 ? $" when {condition}" : "";
            code.Line($"case {field.Tag}{guard}:");
            code.Open();
            EmitField(field, versions);
            code.Line("reader.EndTag(end);");
            code.Line("break;");
            code.Close();
        }

        code.Line("default:");
        code.Open();
        code.Line("reader.SkipTo(end);");
        code.Line("break;");
        code.Close();
        code.Close();
        code.Close();
    }

    private void EmitField(FieldSpec field, Versions versions)
    {
        var nullable = TypeNames.FormatBoolean(field.Nullable, versions);
        var compact = field.NeverCompact ? "false" : "flexible";
        if (field.IsArray)
        {
            code.Open();
            code.Line(
                $"var length = reader.ReadArrayLength({compact}, {nullable}, {FormatMinElementBytes(field, compact)});");
            if (TypeNames.IsNullable(field) && field.Default != "null")
            {
                code.Open("if (length < 0)");
                code.Line($"message.{field.Name} = null;");
                code.Close();
            }

            // The property starts as an empty list, so length 0 needs no new list unless the default is null.
            code.Open(field.Default == "null" ? "if (length >= 0)" : "if (length > 0)");
            code.Line($"var list = new List<{names.GetElementType(field)}>(length);");
            code.Open("for (var item = 0; item < length && !reader.Failed; item++)");
            code.Line($"list.Add({FormatReadCall(field, compact, nullable: "false")});");
            code.Close();
            code.Line($"message.{field.Name} = list;");
            code.Close();
            code.Close();
        }
        else if (!field.IsPrimitive && TypeNames.IsNullable(field))
        {
            var isNull = nullable switch
            {
                "false" => "",
                "true" => "reader.ReadIsNull() ? null : ",
                _ => $"{nullable} && reader.ReadIsNull() ? null : ",
            };
            code.Line($"message.{field.Name} = {isNull}{FormatReadCall(field, compact, nullable: "false")};");
        }
        else
        {
            code.Line($"message.{field.Name} = {FormatReadCall(field, compact, nullable)};");
        }
    }

    private static bool IsNullableScalar(FieldSpec field) => TypeNames.IsNullable(field) && !field.IsArray;

    private string FormatReadCall(FieldSpec field, string compact, string nullable) => field.Type switch
    {
        "bool" => "reader.ReadBool()",
        "int8" => "reader.ReadInt8()",
        "int16" => "reader.ReadInt16()",
        "uint16" => "reader.ReadUInt16()",
        "int32" => "reader.ReadInt32()",
        "uint32" => "reader.ReadUInt32()",
        "int64" => "reader.ReadInt64()",
        "float64" => "reader.ReadFloat64()",
        "uuid" => "reader.ReadUuid()",
        "error" => "(ErrorCode)reader.ReadInt16()",
        "records" => $"reader.ReadRecords({compact}, {nullable})",
        "string" when IsNullableScalar(field) => $"reader.ReadNullableString({compact}, {nullable})",
        "string" => $"reader.ReadString({compact})",
        "bytes" when IsNullableScalar(field) => $"reader.ReadNullableBytes({compact}, {nullable})",
        "bytes" => $"reader.ReadBytes({compact})",
        _ => $"{names.GetClassName(field.Type)}.Read(ref reader, version)",
    };

    /// <summary>
    /// Emits MinBytes, the minimum encoded size of a struct. The reader uses it to reject an array length that cannot
    /// fit in the remaining bytes.
    /// </summary>
    public void EmitMinBytes(List<FieldSpec> fields, Versions versions)
    {
        code.Open("internal static int MinBytes(short version)");
        code.Line($"var flexible = {TypeNames.FormatBoolean(message.Flexible, versions)};");
        code.Line("var bytes = flexible ? 1 : 0;");
        foreach (var field in fields)
        {
            var compact = field.NeverCompact ? "false" : "flexible";
            EmitIfUntagged(
                field, versions, () => code.Line($"bytes += {FormatMinFieldBytes(field, versions, compact)};"));
        }

        code.Line("return bytes;");
        code.Close();
    }

    private string FormatMinFieldBytes(FieldSpec field, Versions versions, string compact)
    {
        if (field.IsArray)
        {
            return $"{compact} ? 1 : 4";
        }

        if (field.IsPrimitive || !TypeNames.IsNullable(field))
        {
            return FormatMinElementBytes(field, compact);
        }

        // A nullable struct takes at least the one byte that says whether it is null.
        return TypeNames.FormatBoolean(field.Nullable, versions) switch
        {
            "true" => "1",
            "false" => FormatMinElementBytes(field, compact),
            var condition => $"{condition} ? 1 : {FormatMinElementBytes(field, compact)}",
        };
    }

    /// <summary>An expression for the minimum encoded size of a scalar field or of one array element.</summary>
    private string FormatMinElementBytes(FieldSpec field, string compact) => field.Type switch
    {
        "bool" or "int8" => "1",
        "int16" or "uint16" or "error" => "2",
        "int32" or "uint32" => "4",
        "int64" or "float64" => "8",
        "uuid" => "16",
        "string" => $"{compact} ? 1 : 2",
        "bytes" or "records" => $"{compact} ? 1 : 4",
        _ => $"{names.GetClassName(field.Type)}.MinBytes(version)",
    };
}
