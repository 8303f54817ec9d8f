using System.Globalization;
using System.Text;

namespace Milena.Schemas;

/// <summary>Writes <c>.proto</c> files in the layout in which Confluent's registry stores them.</summary>
/// <param name="types">
/// Null to write the canonical text. Otherwise the text is normalized: names are fully qualified, fields are sorted by number, and options by name.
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

    private string FullNameOfOption(string name) => types!.FindExtension(name, _scope);

    private void WriteFile(ProtoFile file)
    {
        _scope = file.Package;
        // Normalized text omits proto2, because that is the default syntax.
        var omitsSyntax = IsNormalized && file.Syntax == "proto2";
        if (file.Syntax != null && !omitsSyntax)
        {
            var keyword = file.IsEdition ? "edition" : "syntax";
            Line($"{keyword} = \"{file.Syntax}\";");
        }

        if (file.Package != null)
        {
            Line($"package {file.Package};");
        }

        Section(ArrangeImports(file), WriteImport);
        Section(Sorted(file.Content.Options), WriteOption);
        WriteTypes(file.Content, file.Package);
        Section(Grouped(file.Content.Extends, file.Package), extend => WriteExtend(extend, file.Package));
        Section(file.Services, service => WriteService(service, file.Package));
    }

    private void WriteImport((string File, string? Kind) import)
    {
        var modifier = import.Kind == null ? "" : import.Kind + " ";
        Line($"import {modifier}\"{Escape(import.File)}\";");
    }

    private void WriteMessage(ProtoMessage message, string? scope, string opening)
    {
        var outerScope = _scope;
        _scope = ProtoTypes.Within(scope, message.Name);
        Block(opening, () => WriteMessageBody(message, _scope));
        _scope = outerScope;
    }

    private void WriteMessageBody(ProtoMessage message, string scope)
    {
        var ordinaryFields = message.Fields.Where(field => field.Group == null);
        var groupFields = message.Fields.Where(field => field.Group != null);

        Section(ArrangeReserved(message.Reserved), WriteReserved);
        Section(Sorted(message.Options), WriteOption);
        WriteFields(ordinaryFields, scope);
        Section(ArrangeOneOfs(message.OneOfs), oneOf => WriteOneOf(oneOf, scope));
        WriteFields(groupFields, scope);
        Section(
            message.Extensions,
            extension => Line($"extensions {RangesOf(extension.Ranges)}{OptionsOf(extension.Options)};"));
        Section(Grouped(message.Extends, scope), extend => WriteExtend(extend, scope));
        WriteTypes(message, scope);
    }

    private void WriteReserved(IReadOnlyList<ProtoRange> ranges) => Line($"reserved {RangesOf(ranges)};");

    private void WriteOneOf(ProtoOneOf oneOf, string scope) => Block($"oneof {oneOf.Name} {{", () =>
    {
        Section(Sorted(oneOf.Options), WriteOption);
        WriteFields(oneOf.Fields, scope);
    });

    /// <summary>Messages are never sorted, because data identifies its message by index.</summary>
    private void WriteTypes(ProtoMessage owner, string? scope)
    {
        if (owner.Messages.Count + owner.Enums.Count > 0)
        {
            BlankLine();
            owner.Messages.ForEach(message => WriteMessage(message, scope, $"message {message.Name} {{"));
            owner.Enums.ForEach(WriteEnum);
        }
    }

    private void WriteEnum(ProtoEnum type) => Block($"enum {type.Name} {{", () =>
    {
        _text.Append('\n');
        ArrangeReserved(type.Reserved).ForEach(WriteReserved);
        Sorted(type.Options).ForEach(WriteOption);
        foreach (var constant in ArrangeConstants(type.Constants))
        {
            Line($"{constant.Name} = {constant.Number.ToString(CultureInfo.InvariantCulture)}{OptionsOf(constant.Options)};");
        }
    });

    private void WriteFields(IEnumerable<ProtoField> fields, string? scope) =>
        Section(Sorted(fields), field => WriteField(field, scope));

    private void WriteField(ProtoField field, string? scope)
    {
        var isNormalizedMap = IsNormalized && field.KeyType != null;
        var label = field.Label == null || isNormalizedMap ? "" : field.Label + " ";
        var number = field.Number.ToString(CultureInfo.InvariantCulture);
        if (field.Group != null)
        {
            WriteMessage(field.Group, scope, $"{label}group {field.Group.Name} = {number}{OptionsOf(field.Options)} {{");
            return;
        }

        var type = FullName(field.Type, scope);
        if (field.KeyType != null)
        {
            type = $"map<{field.KeyType}, {type}>";
        }

        Line($"{label}{type} {field.Name} = {number}{OptionsOf(field.Options)};");
    }

    private void WriteExtend(ProtoExtend extend, string? scope) =>
        Block($"extend {FullName(extend.Type, scope)} {{", () => WriteFields(extend.Fields, scope));

    private void WriteService(ProtoService service, string? scope) => Block($"service {service.Name} {{", () =>
    {
        Section(Sorted(service.Options), WriteOption);
        Section(service.Rpcs, rpc => WriteRpc(rpc, scope));
    });

    private void WriteRpc(ProtoRpc rpc, string? scope)
    {
        var request = FormatRpcType(rpc.Request, rpc.RequestStreams, scope);
        var response = FormatRpcType(rpc.Response, rpc.ResponseStreams, scope);
        var opening = $"rpc {rpc.Name} ({request}) returns ({response})";
        if (rpc.Options.Count == 0)
        {
            Line(opening + ";");
            return;
        }

        Line(opening + " {");
        _depth++;
        Sorted(rpc.Options).ForEach(WriteOption);
        _depth--;
        Line("};");
    }

    private void WriteOption(ProtoOption option) => Line($"option {TextOf(option)};");

    private string FormatRpcType(string type, bool isStream, string? scope)
    {
        var name = FullName(type, scope);
        return isStream ? "stream " + name : name;
    }

    private string FullName(string type, string? scope)
    {
        if (types != null && !ProtoTypes.Scalars.Contains(type) && types.Find(type, scope) is { } resolved)
        {
            return "." + resolved.FullName;
        }

        return type;
    }

    private string OptionsOf(IReadOnlyList<ProtoOption> options)
    {
        if (options.Count == 0)
        {
            return "";
        }

        var arranged = Sorted(options);
        if (arranged is [var option])
        {
            return $" [{TextOf(option)}]";
        }

        return " " + List("[", arranged, TextOf, "]");
    }

    private string TextOf(ProtoOption option)
    {
        if (option.Value.Items is [var item])
        {
            return $"{option.Name} = [{TextOf(item)}]";
        }

        return $"{option.Name} = {TextOf(option.Value)}";
    }

    private string TextOf(ProtoValue value) => value switch
    {
        { Text: { } text } => $"\"{Escape(text)}\"",
        { Members: { } members } => List("{", ArrangeMembers(members), FormatMember, "}"),
        { Items: [var item] } when IsNormalized => TextOf(item),
        { Items: { } items } => List("[", items, TextOf, "]"),
        _ when IsNormalized => ProtoOptions.WordOf(value.Word!),
        _ => value.Word!,
    };

    private string FormatMember((string Name, ProtoValue Value) member)
    {
        var name = member.Name;
        if (IsNormalized && name is ['[', .. var extension, ']'])
        {
            name = $"[{FullNameOfOption(extension)}]";
        }

        return $"{name}: {TextOf(member.Value)}";
    }

    private string List<T>(string opening, IReadOnlyList<T> items, Func<T, string> formatItem, string closing)
    {
        _depth++;
        var itemIndent = new string(' ', IndentWidth * _depth);
        var lines = string.Join(",\n", items.Select(item => itemIndent + formatItem(item)));
        _depth--;
        var lastLineBreak = items.Count > 0 ? "\n" : "";
        var closingIndent = new string(' ', IndentWidth * _depth);
        return $"{opening}\n{lines}{lastLineBreak}{closingIndent}{closing}";
    }

    private string RangesOf(IReadOnlyList<ProtoRange> ranges) => string.Join(", ", ranges.Select(FormatRange));

    private string FormatRange(ProtoRange range)
    {
        if (range.Name != null)
        {
            return $"\"{Escape(range.Name)}\"";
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

    private List<ProtoExtend> Grouped(List<ProtoExtend> extends, string? scope)
    {
        if (!IsNormalized)
        {
            return extends;
        }

        return extends
            .GroupBy(extend => FullName(extend.Type, scope))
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

    private List<ProtoOption> Sorted(IReadOnlyList<ProtoOption> options) =>
        IsNormalized ? ProtoOptions.Normalize(options, FullNameOfOption) : [.. options];

    private List<ProtoField> Sorted(IEnumerable<ProtoField> fields) => IsNormalized ? [.. fields.OrderBy(field => field.Number)] : [.. fields];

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
    private void Section<T>(IReadOnlyList<T> parts, Action<T> write)
    {
        if (parts.Count > 0)
        {
            BlankLine();
            foreach (var part in parts)
            {
                write(part);
            }
        }
    }

    /// <summary>In nested messages, blank lines are indented too, one level less than the lines around them.</summary>
    private void BlankLine()
    {
        var isAtLineStart = _text.Length > 0 && _text[^1] == '\n';
        if (isAtLineStart)
        {
            _text.Append(' ', IndentWidth * Math.Max(0, _depth - 1));
        }

        _text.Append('\n');
    }

    /// <summary>Writes no line break after the opening brace: the blank line that begins the first section ends that line.</summary>
    private void Block(string opening, Action writeContent)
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

    private void Line(string text) => _text.Append(' ', IndentWidth * _depth).Append(text).Append('\n');

    private static string Escape(string text)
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
