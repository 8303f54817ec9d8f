using System.Globalization;
using System.Text;

namespace Milena.Schemas;

/// <summary>Writes <c>.proto</c> files in the layout in which Confluent's registry stores them.</summary>
/// <param name="types">
/// Null to write the canonical text. Otherwise the text is normalized: names are fully qualified, fields are sorted by number, and options by name.
/// </param>
internal sealed class ProtoWriter(ProtoTypes? types)
{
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
        if (file.Syntax != null && !(IsNormalized && file.Syntax == "proto2"))
        {
            Line($"{(file.IsEdition ? "edition" : "syntax")} = \"{file.Syntax}\";");
        }

        if (file.Package != null)
        {
            Line($"package {file.Package};");
        }

        var imports = file.Imports.OrderBy(import => import.Kind == "public");
        var ordered = IsNormalized ? imports.ThenBy(import => import.File, StringComparer.Ordinal).Distinct() : imports;
        Section(ordered.ToList(), import => Line($"import {(import.Kind == null ? "" : import.Kind + " ")}\"{Escape(import.File)}\";"));
        Section(Sorted(file.Content.Options), WriteOption);
        WriteTypes(file.Content, file.Package);
        Section(Grouped(file.Content.Extends, file.Package), extend => WriteExtend(extend, file.Package));
        Section(file.Services, service => WriteService(service, file.Package));
    }

    private void WriteMessage(ProtoMessage message, string? scope, string opening)
    {
        var outer = _scope;
        _scope = scope = ProtoTypes.Within(scope, message.Name);
        Block(opening, () =>
        {
            Section(Sorted(message.Reserved), ranges => Line($"reserved {RangesOf(ranges)};"));
            Section(Sorted(message.Options), WriteOption);
            Section(Sorted(message.Fields.Where(field => field.Group == null)), field => WriteField(field, scope));
            var oneOfs = message.OneOfs.Where(oneOf => !IsNormalized || oneOf.Fields.Count > 0);
            Section(
                (IsNormalized ? oneOfs.OrderBy(oneOf => oneOf.Fields.Min(field => field.Number)) : oneOfs).ToList(),
                oneOf => Block($"oneof {oneOf.Name} {{", () =>
                {
                    Section(Sorted(oneOf.Options), WriteOption);
                    Section(Sorted(oneOf.Fields), field => WriteField(field, scope));
                }));
            Section(Sorted(message.Fields.Where(field => field.Group != null)), field => WriteField(field, scope));
            Section(message.Extensions, extension => Line($"extensions {RangesOf(extension.Ranges)}{OptionsOf(extension.Options)};"));
            Section(Grouped(message.Extends, scope), extend => WriteExtend(extend, scope));
            WriteTypes(message, scope);
        });
        _scope = outer;
    }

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
        foreach (var ranges in Sorted(type.Reserved))
        {
            Line($"reserved {RangesOf(ranges)};");
        }

        Sorted(type.Options).ForEach(WriteOption);
        var constants = IsNormalized
            ? type.Constants.OrderBy(constant => constant.Number).ThenBy(constant => constant.Name, StringComparer.Ordinal)
            : type.Constants.AsEnumerable();
        foreach (var constant in constants)
        {
            Line($"{constant.Name} = {constant.Number.ToString(CultureInfo.InvariantCulture)}{OptionsOf(constant.Options)};");
        }
    });

    private void WriteField(ProtoField field, string? scope)
    {
        var label = field.Label == null || (IsNormalized && field.KeyType != null) ? "" : field.Label + " ";
        var number = field.Number.ToString(CultureInfo.InvariantCulture);
        if (field.Group != null)
        {
            WriteMessage(field.Group, scope, $"{label}group {field.Group.Name} = {number}{OptionsOf(field.Options)} {{");
            return;
        }

        var type = FullName(field.Type, scope);
        Line($"{label}{(field.KeyType == null ? type : $"map<{field.KeyType}, {type}>")} {field.Name} = {number}{OptionsOf(field.Options)};");
    }

    private List<ProtoExtend> Grouped(List<ProtoExtend> extends, string? scope) => !IsNormalized ? extends
        : [.. extends.GroupBy(extend => FullName(extend.Type, scope))
            .Select(group => new ProtoExtend(group.Key, [.. group.SelectMany(extend => extend.Fields)]))];

    private void WriteExtend(ProtoExtend extend, string? scope) => Block($"extend {FullName(extend.Type, scope)} {{", () =>
        Section(Sorted(extend.Fields), field => WriteField(field, scope)));

    private void WriteService(ProtoService service, string? scope) => Block($"service {service.Name} {{", () =>
    {
        Section(Sorted(service.Options), WriteOption);
        Section(service.Rpcs, rpc =>
        {
            var request = (rpc.RequestStreams ? "stream " : "") + FullName(rpc.Request, scope);
            var response = (rpc.ResponseStreams ? "stream " : "") + FullName(rpc.Response, scope);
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
        });
    });

    private void WriteOption(ProtoOption option) => Line($"option {TextOf(option)};");

    private string FullName(string type, string? scope) =>
        types != null && !ProtoTypes.Scalars.Contains(type) && types.Find(type, scope) is { } found ? "." + found.FullName : type;

    private string OptionsOf(IReadOnlyList<ProtoOption> options) => options.Count switch
    {
        0 => "",
        _ => Sorted(options) is [var only] ? $" [{TextOf(only)}]" : " " + List("[", Sorted(options), TextOf, "]"),
    };

    private string TextOf(ProtoOption option) => $"{option.Name} = {(option.Value.Items is [var only] ? $"[{TextOf(only)}]" : TextOf(option.Value))}";

    private string TextOf(ProtoValue value) => value switch
    {
        { Text: { } text } => $"\"{Escape(text)}\"",
        { Members: { } members } => List(
            "{",
            IsNormalized
                ? [.. members.Where(member => member.Value.Items is not { Count: 0 }).OrderBy(member => member.Name, StringComparer.Ordinal)]
                : members,
            member =>
                $"{(IsNormalized && member.Name is ['[', .. var name, ']'] ? $"[{FullNameOfOption(name)}]" : member.Name)}: {TextOf(member.Value)}",
            "}"),
        { Items: [var only] } when IsNormalized => TextOf(only),
        { Items: { } items } => List("[", items, TextOf, "]"),
        _ => IsNormalized ? ProtoOptions.WordOf(value.Word!) : value.Word!,
    };

    private string List<T>(string opening, IReadOnlyList<T> items, Func<T, string> textOf, string closing)
    {
        _depth++;
        var indent = new string(' ', 2 * _depth);
        var lines = string.Join(",\n", items.Select(item => indent + textOf(item)));
        _depth--;
        return $"{opening}\n{lines}{(items.Count > 0 ? "\n" : "")}{new string(' ', 2 * _depth)}{closing}";
    }

    private string RangesOf(IReadOnlyList<ProtoRange> ranges) => string.Join(", ", ranges.Select(range => range switch
    {
        { Name: { } name } => $"\"{Escape(name)}\"",
        _ when range.From == range.To && (IsNormalized || !range.IsWrittenOut) => range.From.ToString(CultureInfo.InvariantCulture),
        _ => string.Create(
            CultureInfo.InvariantCulture,
            $"{range.From} to {(range.To == ProtoRange.MaxNumber ? "max" : range.To.ToString(CultureInfo.InvariantCulture))}"),
    }));

    private List<ProtoOption> Sorted(IReadOnlyList<ProtoOption> options) =>
        IsNormalized ? ProtoOptions.Normalize(options, FullNameOfOption) : [.. options];

    private List<ProtoField> Sorted(IEnumerable<ProtoField> fields) => IsNormalized ? [.. fields.OrderBy(field => field.Number)] : [.. fields];

    private List<IReadOnlyList<ProtoRange>> Sorted(IReadOnlyList<IReadOnlyList<ProtoRange>> reserved) => !IsNormalized ? [.. reserved]
        : [.. reserved.SelectMany(ranges => ranges)
            .OrderBy(range => range.Name != null).ThenBy(range => range.From).ThenBy(range => range.Name, StringComparer.Ordinal)
            .Select(range => (IReadOnlyList<ProtoRange>)[range])];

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
    private void BlankLine() => _text.Append(' ', _text.Length > 0 && _text[^1] == '\n' ? 2 * Math.Max(0, _depth - 1) : 0).Append('\n');

    /// <summary>Writes no line break after the opening brace: the blank line that begins the first section ends that line.</summary>
    private void Block(string opening, Action writeContent)
    {
        _text.Append(' ', 2 * _depth++).Append(opening);
        var start = _text.Length;
        writeContent();
        _depth--;
        if (_text.Length > start)
        {
            _text.Append(' ', 2 * _depth);
        }

        _text.Append("}\n");
    }

    private void Line(string text) => _text.Append(' ', 2 * _depth).Append(text).Append('\n');

    private static string Escape(string text)
    {
        var escaped = new StringBuilder(text.Length);
        foreach (var c in text)
        {
            _ = c switch
            {
                '\a' => escaped.Append("\\a"),
                '\b' => escaped.Append("\\b"),
                '\f' => escaped.Append("\\f"),
                '\n' => escaped.Append("\\n"),
                '\r' => escaped.Append("\\r"),
                '\t' => escaped.Append("\\t"),
                '\v' => escaped.Append("\\v"),
                '\\' or '\'' or '"' => escaped.Append('\\').Append(c),
                _ => escaped.Append(c),
            };
        }

        return escaped.ToString();
    }
}
