using System.Collections.Generic;
using System.Linq;

namespace Milena.Protocol.Generator;

/// <summary>
/// Emits the Write method of a message or struct. If a field has a non-default value but does not exist in the written
/// version, the emitted method throws, unless the field is marked as ignorable.
/// </summary>
internal sealed class WriteEmitter(CodeWriter code, MessageSpec message)
{
    public void Emit(List<FieldSpec> fields, Versions versions)
    {
        code.Open("public void Write(ref ProtocolWriter writer, short version)");
        code.Line($"var flexible = {TypeNames.FormatBoolean(message.Flexible, versions)};");
        foreach (var field in fields)
        {
            EmitGuarded(field, versions);
        }

        if (message.Flexible.Overlaps(versions))
        {
            code.Open("if (flexible)");
            EmitTagged(fields.Where(field => field.Tag >= 0).OrderBy(field => field.Tag).ToList(), versions);
            code.Close();
        }

        code.Close();
    }

    /// <summary>
    /// Emits IsDefault: whether a struct holds only defaults. Such a struct is not written as a tagged field.
    /// </summary>
    public void EmitIsDefault(List<FieldSpec> fields)
    {
        var isAnySet = string.Join(" || ", fields.Select(FormatIsSet));
        var isDefault = fields.Count == 0 ? "true" : $"!({isAnySet})";
        code.Line($"internal bool IsDefault => {isDefault};");
    }

    private void EmitGuarded(FieldSpec field, Versions versions)
    {
        var untaggedCondition = TypeNames.FormatCondition(field.GetUntaggedVersions(), versions);
        if (untaggedCondition != "false")
        {
            if (untaggedCondition.Length > 0)
            {
                code.Open($"if ({untaggedCondition})");
            }

            EmitField(field, versions);
            if (untaggedCondition.Length > 0)
            {
                code.Close();
            }
        }

        var supportedCondition = TypeNames.FormatCondition(field.Versions, versions);
        if (supportedCondition.Length > 0 && !field.Ignorable)
        {
            var versionGuard = supportedCondition == "false" ? "" : $"!({supportedCondition}) && ";
            code.Open($"if ({versionGuard}{FormatIsSet(field)})");
            code.Line($"throw ProtocolWriter.CannotCarry(\"{message.Name}.{field.Name}\", version);");
            code.Close();
        }
    }

    private void EmitTagged(List<FieldSpec> tagged, Versions versions)
    {
        if (tagged.Count == 0)
        {
            code.Line("writer.WriteUnsignedVarint(0);");
            return;
        }

        code.Line("var tags = 0u;");
        foreach (var field in tagged)
        {
            code.Open($"if ({FormatTagCondition(field, versions)})");
            code.Line("tags++;");
            code.Close();
        }

        code.Line("writer.WriteUnsignedVarint(tags);");
        foreach (var field in tagged)
        {
            code.Open($"if ({FormatTagCondition(field, versions)})");
            code.Line($"var start = writer.BeginTag({field.Tag});");
            EmitField(field, versions);
            code.Line("writer.EndTag(start);");
            code.Close();
        }
    }

    private static string FormatTagCondition(FieldSpec field, Versions versions)
    {
        var condition = TypeNames.FormatCondition(field.Tagged, versions);
        return condition.Length > 0 ? $"{condition} && {FormatIsSet(field)}" : FormatIsSet(field);
    }

    /// <summary>An expression that is true if the field differs from its default.</summary>
    private static string FormatIsSet(FieldSpec field)
    {
        var value = field.Name;
        if (field.Default == "null")
        {
            return $"{value} is not null";
        }

        if (field.IsArray)
        {
            return TypeNames.IsNullable(field) ? $"{value} is not {{ Count: 0 }}" : $"{value}.Count != 0";
        }

        return field.Type switch
        {
            "bytes" when TypeNames.IsNullable(field) => $"{value} is not {{ Length: 0 }}",
            "bytes" => $"{value}.Length != 0",
            "records" => $"!{value}.IsNull",
            _ when !field.IsPrimitive && TypeNames.IsNullable(field) => $"({value} is null || !{value}.IsDefault)",
            _ when !field.IsPrimitive => $"!{value}.IsDefault",
            _ => $"{value} != {TypeNames.FormatDefault(field)}",
        };
    }

    private void EmitField(FieldSpec field, Versions versions)
    {
        var compact = field.NeverCompact ? "false" : "flexible";
        var nullable = TypeNames.FormatBoolean(field.Nullable, versions);
        if (field.IsArray)
        {
            if (TypeNames.IsNullable(field))
            {
                code.Line($"writer.WriteArrayLength({compact}, {nullable}, {field.Name}?.Count);");
                code.Open($"for (var index = 0; {field.Name} is not null && index < {field.Name}.Count; index++)");
            }
            else
            {
                code.Line($"writer.WriteArrayLength({compact}, false, {field.Name}.Count);");
                code.Open($"for (var index = 0; index < {field.Name}.Count; index++)");
            }

            code.Line(FormatWriteCall(field, $"{field.Name}[index]", compact, nullable: "false"));
            code.Close();
        }
        else if (!field.IsPrimitive && TypeNames.IsNullable(field))
        {
            if (nullable != "false")
            {
                var guard = nullable == "true" ? "" : $"if ({nullable}) ";
                code.Line($"{guard}writer.WriteIsNull({field.Name} is null);");
            }

            code.Line($"{field.Name}?.Write(ref writer, version);");
        }
        else
        {
            code.Line(FormatWriteCall(field, field.Name, compact, nullable));
        }
    }

    private static string FormatWriteCall(FieldSpec field, string value, string compact, string nullable) =>
        field.Type switch
        {
            "bool" => $"writer.WriteBool({value});",
            "int8" => $"writer.WriteInt8({value});",
            "int16" => $"writer.WriteInt16({value});",
            "uint16" => $"writer.WriteUInt16({value});",
            "int32" => $"writer.WriteInt32({value});",
            "uint32" => $"writer.WriteUInt32({value});",
            "int64" => $"writer.WriteInt64({value});",
            "float64" => $"writer.WriteFloat64({value});",
            "uuid" => $"writer.WriteUuid({value});",
            "error" => $"writer.WriteInt16((short){value});",
            "records" => $"writer.WriteRecords({compact}, {nullable}, {value});",
            "string" => $"writer.WriteString({compact}, {nullable}, {value});",
            "bytes" => $"writer.WriteBytes({compact}, {nullable}, {value});",
            _ => $"{value}.Write(ref writer, version);",
        };
}
