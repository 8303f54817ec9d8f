using System.Globalization;
using System.Text;

namespace Milena.Schemas;

/// <summary>Writes <c>.proto</c> files in the layout in which Confluent's registry stores them.</summary>
/// <param name="types">
/// Null to write the canonical text. Otherwise the text is normalized: names are fully qualified, fields are sorted by
/// number, and options by name.
/// </param>
internal sealed class ProtoWriter(ProtoTypes? types)
{
    private const int IndentWidth = 2;

    private readonly StringBuilder _text = new();
    private int _depth;

    // The scope in which the names of options are looked up.
    private string? _scope;

    public static string Write(ProtoFile file, ProtoTypes? types = null)
    {
        var writer = new ProtoWriter(types);
        writer.WriteFile(file);
        return writer._text.ToString();
    }

    private bool IsNormalized => types != null;

    private string QualifyOptionName(string name) => types!.FindExtension(name, _scope);

    private void WriteFile(ProtoFile file)
    {
        _scope = file.Package;
        // Normalized text omits proto2, because that is the default syntax.
        var omitsSyntax = IsNormalized && file.Syntax == "proto2";
        if (file.Syntax != null && !omitsSyntax)
        {
            var keyword = file.IsEdition ? "edition" : "syntax";
            WriteLine($"{keyword} = \"{file.Syntax}\";");
        }

        if (file.Package != null)
        {
            WriteLine($"package {file.Package};");
        }

        WriteSection(ArrangeImports(file), WriteImport);
        WriteSection(ArrangeOptions(file.Content.Options), WriteOption);
        WriteTypes(file.Content, file.Package);
        WriteSection(ArrangeExtends(file.Content.Extends, file.Package), extend => WriteExtend(extend, file.Package));
        WriteSection(file.Services, service => WriteService(service, file.Package));
    }

    private void WriteImport((string File, string? Kind) import)
    {
        var modifier = import.Kind == null ? "" : import.Kind + " ";
        WriteLine($"import {modifier}\"{EscapeString(import.File)}\";");
    }

    private void WriteMessage(ProtoMessage message, string? scope, string opening)
    {
        var outerScope = _scope;
        _scope = ProtoTypes.QualifyName(scope, message.Name);
        WriteBlock(opening, () => WriteMessageBody(message, _scope));
        _scope = outerScope;
    }

    private void WriteMessageBody(ProtoMessage message, string scope)
    {
        var ordinaryFields = message.Fields.Where(field => field.Group == null);
        var groupFields = message.Fields.Where(field => field.Group != null);

        WriteSection(ArrangeReserved(message.Reserved), WriteReserved);
        WriteSection(ArrangeOptions(message.Options), WriteOption);
        WriteFields(ordinaryFields, scope);
        WriteSection(ArrangeOneOfs(message.OneOfs), oneOf => WriteOneOf(oneOf, scope));
        WriteFields(groupFields, scope);
        WriteSection(
            message.Extensions,
            extension =>
                WriteLine($"extensions {FormatRanges(extension.Ranges)}{FormatInlineOptions(extension.Options)};"));
        WriteSection(ArrangeExtends(message.Extends, scope), extend => WriteExtend(extend, scope));
        WriteTypes(message, scope);
    }

    private void WriteReserved(IReadOnlyList<ProtoRange> ranges) => WriteLine($"reserved {FormatRanges(ranges)};");

    private void WriteOneOf(ProtoOneOf oneOf, string scope) => WriteBlock($"oneof {oneOf.Name} {{", () =>
    {
        WriteSection(ArrangeOptions(oneOf.Options), WriteOption);
        WriteFields(oneOf.Fields, scope);
    });

    /// <summary>Messages are never sorted, because data identifies its message by index.</summary>
    private void WriteTypes(ProtoMessage owner, string? scope)
    {
        if (owner.Messages.Count + owner.Enums.Count > 0)
        {
            WriteBlankLine();
            owner.Messages.ForEach(message => WriteMessage(message, scope, $"message {message.Name} {{"));
            owner.Enums.ForEach(WriteEnum);
        }
    }

    private void WriteEnum(ProtoEnum type) => WriteBlock($"enum {type.Name} {{", () =>
    {
        _text.Append('\n');
        ArrangeReserved(type.Reserved).ForEach(WriteReserved);
        ArrangeOptions(type.Options).ForEach(WriteOption);
        foreach (var constant in ArrangeConstants(type.Constants))
        {
            WriteLine(
                $"{constant.Name} = {constant.Number.ToString(CultureInfo.InvariantCulture)}{FormatInlineOptions(constant.Options)};");
        }
    });

    private void WriteFields(IEnumerable<ProtoField> fields, string? scope) =>
        WriteSection(ArrangeFields(fields), field => WriteField(field, scope));

    private void WriteField(ProtoField field, string? scope)
    {
        var isNormalizedMap = IsNormalized && field.KeyType != null;
        var label = field.Label == null || isNormalizedMap ? "" : field.Label + " ";
        var number = field.Number.ToString(CultureInfo.InvariantCulture);
        if (field.Group != null)
        {
            WriteMessage(
                field.Group,
                scope,
                $"{label}group {field.Group.Name} = {number}{FormatInlineOptions(field.Options)} {{");
            return;
        }

        var type = FormatTypeName(field.Type, scope);
        if (field.KeyType != null)
        {
            type = $"map<{field.KeyType}, {type}>";
        }

        WriteLine($"{label}{type} {field.Name} = {number}{FormatInlineOptions(field.Options)};");
    }

    private void WriteExtend(ProtoExtend extend, string? scope) =>
        WriteBlock($"extend {FormatTypeName(extend.Type, scope)} {{", () => WriteFields(extend.Fields, scope));

    private void WriteService(ProtoService service, string? scope) => WriteBlock($"service {service.Name} {{", () =>
    {
        WriteSection(ArrangeOptions(service.Options), WriteOption);
        WriteSection(service.Rpcs, rpc => WriteRpc(rpc, scope));
    });

    private void WriteRpc(ProtoRpc rpc, string? scope)
    {
        var request = FormatRpcType(rpc.Request, rpc.RequestStreams, scope);
        var response = FormatRpcType(rpc.Response, rpc.ResponseStreams, scope);
        var opening = $"rpc {rpc.Name} ({request}) returns ({response})";
        if (rpc.Options.Count == 0)
        {
            WriteLine(opening + ";");
            return;
        }

        WriteLine(opening + " {");
        _depth++;
        ArrangeOptions(rpc.Options).ForEach(WriteOption);
        _depth--;
        WriteLine("};");
    }

    private void WriteOption(ProtoOption option) => WriteLine($"option {FormatOption(option)};");

    private string FormatRpcType(string type, bool isStream, string? scope)
    {
        var name = FormatTypeName(type, scope);
        return isStream ? "stream " + name : name;
    }

    private string FormatTypeName(string type, string? scope)
    {
        if (types != null && !ProtoTypes.Scalars.Contains(type) && types.Find(type, scope) is { } resolved)
        {
            return "." + resolved.FullName;
        }

        return type;
    }

    private string FormatInlineOptions(IReadOnlyList<ProtoOption> options)
    {
        if (options.Count == 0)
        {
            return "";
        }

        var arranged = ArrangeOptions(options);
        if (arranged is [var option])
        {
            return $" [{FormatOption(option)}]";
        }

        return " " + FormatList("[", arranged, FormatOption, "]");
    }

    private string FormatOption(ProtoOption option)
    {
        if (option.Value.Items is [var item])
        {
            return $"{option.Name} = [{FormatValue(item)}]";
        }

        return $"{option.Name} = {FormatValue(option.Value)}";
    }

    private string FormatValue(ProtoValue value) => value switch
    {
        { Text: { } text } => $"\"{EscapeString(text)}\"",
        { Members: { } members } => FormatList("{", ArrangeMembers(members), FormatMember, "}"),
        { Items: [var item] } when IsNormalized => FormatValue(item),
        { Items: { } items } => FormatList("[", items, FormatValue, "]"),
        _ when IsNormalized => ProtoOptions.NormalizeWord(value.Word!),
        _ => value.Word!,
    };

    private string FormatMember((string Name, ProtoValue Value) member)
    {
        var name = member.Name;
        if (IsNormalized && name is ['[', .. var extension, ']'])
        {
            name = $"[{QualifyOptionName(extension)}]";
        }

        return $"{name}: {FormatValue(member.Value)}";
    }

    private string FormatList<T>(string opening, IReadOnlyList<T> items, Func<T, string> formatItem, string closing)
    {
        _depth++;
        var itemIndent = new string(' ', IndentWidth * _depth);
        var lines = string.Join(",\n", items.Select(item => itemIndent + formatItem(item)));
        _depth--;
        var lastLineBreak = items.Count > 0 ? "\n" : "";
        var closingIndent = new string(' ', IndentWidth * _depth);
        return $"{opening}\n{lines}{lastLineBreak}{closingIndent}{closing}";
    }

    private string FormatRanges(IReadOnlyList<ProtoRange> ranges) => string.Join(", ", ranges.Select(FormatRange));

    private string FormatRange(ProtoRange range)
    {
        if (range.Name != null)
        {
            return $"\"{EscapeString(range.Name)}\"";
        }

        var first = range.From.ToString(CultureInfo.InvariantCulture);
        var keepsRangeForm = range.IsWrittenOut && !IsNormalized;
        if (range.From == range.To && !keepsRangeForm)
        {
            return first;
        }

        var last = range.To == ProtoRange.MaxNumber ? "max" : range.To.ToString(CultureInfo.InvariantCulture);
        return $"{first} to {last}";
    }

    private List<(string File, string? Kind)> ArrangeImports(ProtoFile file)
    {
        var publicLast = file.Imports.OrderBy(import => import.Kind == "public");
        if (!IsNormalized)
        {
            return [.. publicLast];
        }

        return [.. publicLast.ThenBy(import => import.File, StringComparer.Ordinal).Distinct()];
    }

    private List<ProtoOneOf> ArrangeOneOfs(List<ProtoOneOf> oneOfs)
    {
        if (!IsNormalized)
        {
            return oneOfs;
        }

        return oneOfs
            .Where(oneOf => oneOf.Fields.Count > 0)
            .OrderBy(oneOf => oneOf.Fields.Min(field => field.Number))
            .ToList();
    }

    private IEnumerable<ProtoConstant> ArrangeConstants(IEnumerable<ProtoConstant> constants)
    {
        if (!IsNormalized)
        {
            return constants;
        }

        return constants.OrderBy(constant => constant.Number).ThenBy(constant => constant.Name, StringComparer.Ordinal);
    }

    private List<ProtoExtend> ArrangeExtends(List<ProtoExtend> extends, string? scope)
    {
        if (!IsNormalized)
        {
            return extends;
        }

        return extends
            .GroupBy(extend => FormatTypeName(extend.Type, scope))
            .Select(group => new ProtoExtend(group.Key, [.. group.SelectMany(extend => extend.Fields)]))
            .ToList();
    }

    private IReadOnlyList<(string Name, ProtoValue Value)> ArrangeMembers(
        IReadOnlyList<(string Name, ProtoValue Value)> members)
    {
        if (!IsNormalized)
        {
            return members;
        }

        return members
            .Where(member => member.Value.Items is not { Count: 0 })
            .OrderBy(member => member.Name, StringComparer.Ordinal)
            .ToList();
    }

    private List<ProtoOption> ArrangeOptions(IReadOnlyList<ProtoOption> options) =>
        IsNormalized ? ProtoOptions.Normalize(options, QualifyOptionName) : [.. options];

    private List<ProtoField> ArrangeFields(IEnumerable<ProtoField> fields) =>
        IsNormalized ? [.. fields.OrderBy(field => field.Number)] : [.. fields];

    /// <summary>Normalized text has one statement for each range, and numbers before names.</summary>
    private List<IReadOnlyList<ProtoRange>> ArrangeReserved(IReadOnlyList<IReadOnlyList<ProtoRange>> reserved)
    {
        if (!IsNormalized)
        {
            return [.. reserved];
        }

        var sortedRanges = reserved.SelectMany(ranges => ranges)
            .OrderBy(range => range.Name != null)
            .ThenBy(range => range.From)
            .ThenBy(range => range.Name, StringComparer.Ordinal);
        return [.. sortedRanges.Select(range => (IReadOnlyList<ProtoRange>)[range])];
    }

    /// <summary>Writes a blank line and then the parts, if there are any.</summary>
    private void WriteSection<T>(IReadOnlyList<T> parts, Action<T> write)
    {
        if (parts.Count > 0)
        {
            WriteBlankLine();
            foreach (var part in parts)
            {
                write(part);
            }
        }
    }

    /// <summary>In nested messages, blank lines are indented too, one level less than the lines around them.</summary>
    private void WriteBlankLine()
    {
        var isAtLineStart = _text.Length > 0 && _text[^1] == '\n';
        if (isAtLineStart)
        {
            _text.Append(' ', IndentWidth * Math.Max(0, _depth - 1));
        }

        _text.Append('\n');
    }

    /// <summary>
    /// Writes no line break after the opening brace: the blank line that begins the first section ends that line.
    /// </summary>
    private void WriteBlock(string opening, Action writeContent)
    {
        _text.Append(' ', IndentWidth * _depth).Append(opening);
        _depth++;
        var start = _text.Length;
        writeContent();
        _depth--;
        if (_text.Length > start)
        {
            _text.Append(' ', IndentWidth * _depth);
        }

        _text.Append("}\n");
    }

    private void WriteLine(string text) => _text.Append(' ', IndentWidth * _depth).Append(text).Append('\n');

    private static string EscapeString(string text)
    {
        var escaped = new StringBuilder(text.Length);
        foreach (var c in text)
        {
            if (FindEscapeSequence(c) is { } sequence)
            {
                escaped.Append(sequence);
            }
            else
            {
                escaped.Append(c);
            }
        }

        return escaped.ToString();
    }

    private static string? FindEscapeSequence(char c) => c switch
    {
        '\a' => "\\a",
        '\b' => "\\b",
        '\f' => "\\f",
        '\n' => "\\n",
        '\r' => "\\r",
        '\t' => "\\t",
        '\v' => "\\v",
        '\\' or '\'' or '"' => $"\\{c}",
        _ => null,
    };
}
