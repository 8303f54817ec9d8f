using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;

namespace Milena.Protocol.Generator;

/// <summary>Reads a .spec file. The syntax is in the README of the Protocol project.</summary>
public sealed class SpecParser
{
    private const int IndentSize = 2;

    private readonly List<MessageSpec> _messages = [];
    private readonly List<SpecError> _errors = [];
    private readonly List<FieldSpec> _enclosingFields = [];
    private Api? _api;
    private MessageSpec? _message;

    // After a line that cannot be parsed, the lines that depend on it are skipped, so that one mistake gives one error.
    private bool _isSectionInvalid;
    private bool _isApiInvalid;
    private int _invalidFieldDepth = int.MaxValue;

    private SpecParser()
    {
    }

    public static (IReadOnlyList<MessageSpec> Messages, IReadOnlyList<SpecError> Errors) Parse(string text)
    {
        var parser = new SpecParser();
        var lines = text.Replace("\r", "").Split('\n');
        for (var index = 0; index < lines.Length; index++)
        {
            parser.ParseLine(lines[index], index + 1);
        }

        parser.EndApi();
        if (parser._errors.Count == 0)
        {
            // Run the semantic checks only if every line was parsed. A skipped line may define something that other
            // lines use, which would cause spurious errors.
            parser._errors.AddRange(SpecChecker.Check(parser._messages));
        }

        if (parser._messages.Count == 0 && parser._errors.Count == 0)
        {
            parser.ReportError(1, "the file defines no message");
        }

        return (parser._messages, parser._errors);
    }

    internal static string GetTypeName(FieldSpec definition) =>
        definition.Type == "struct" ? definition.Name : definition.Type;

    private void ParseLine(string line, int number)
    {
        var hash = line.IndexOf('#');
        var comment = hash < 0 ? "" : line.Substring(hash + 1).Trim();
        var content = (hash < 0 ? line : line.Substring(0, hash)).TrimEnd();
        if (content.Length == 0)
        {
            return;
        }

        var indent = content.Length - content.TrimStart(' ').Length;
        var words = content.Split([' '], StringSplitOptions.RemoveEmptyEntries);
        if (content.Contains('\t'))
        {
            ReportError(number, "tabs have no meaning here: indent by two spaces for each level");
        }
        else if (indent == 0)
        {
            StartSection(words, number);
        }
        else if (!_isSectionInvalid)
        {
            ParseField(words, indent, number, comment);
        }
    }

    private void StartSection(string[] words, int line)
    {
        _enclosingFields.Clear();
        _invalidFieldDepth = int.MaxValue;
        _isSectionInvalid = _isApiInvalid && words[0] is ("request" or "response");
        if (_isSectionInvalid)
        {
            return;
        }

        if (words[0] is not ("request" or "response"))
        {
            EndApi();
        }

        switch (words[0])
        {
            case "api" when TryParseKeyedHeader(words, out var key, out var versions, out var flexible):
                _api = new Api(key, words[2], versions, flexible, line);
                _message = null;
                break;
            case "request" or "response" when words.Length == 1 && _api is { } api:
                var suffix = words[0] == "request" ? "Request" : "Response";
                api.Sections.Add(words[0]);
                StartMessage(new MessageSpec(api.Name + suffix, words[0], api.Key, api.Versions, api.Flexible, line));
                break;
            case "record" when TryParseKeyedHeader(words, out var key, out var versions, out var flexible):
                StartMessage(new MessageSpec(words[2], "record", key, versions, flexible, line));
                break;
            case "data" when TryParseVersions(words, start: 2, out var versions, out var flexible):
                StartMessage(new MessageSpec(words[1], "data", apiKey: -1, versions, flexible, line));
                break;
            default:
                _isSectionInvalid = true;
                _isApiInvalid = words[0] == "api";
                ReportError(
                    line, "expected 'api KEY NAME VERSIONS flexible VERSIONS', below it 'request' and 'response', "
                        + "'record KEY NAME VERSIONS flexible VERSIONS' or 'data NAME VERSIONS flexible VERSIONS'");
                break;
        }
    }

    /// <summary>Parses <c>KIND KEY NAME VERSIONS flexible VERSIONS</c>.</summary>
    private static bool TryParseKeyedHeader(string[] words, out int key, out Versions versions, out Versions flexible)
    {
        key = 0;
        return TryParseVersions(words, start: 3, out versions, out flexible) && TryParseKey(words[1], out key);
    }

    /// <summary>Parses <c>VERSIONS flexible VERSIONS</c>, which must end the line.</summary>
    private static bool TryParseVersions(string[] words, int start, out Versions versions, out Versions flexible)
    {
        versions = Versions.None;
        flexible = Versions.None;
        if (words.Length != start + 3 || words[start + 1] != "flexible")
        {
            return false;
        }

        return TryParseRange(words[start], out versions) && TryParseRange(words[start + 2], out flexible);
    }

    private void StartMessage(MessageSpec message)
    {
        _message = message;
        _messages.Add(message);
    }

    /// <summary>
    /// Ends an API, and checks that it has one request and one response, because its catalog entry needs both.
    /// </summary>
    private void EndApi()
    {
        if (_api is { HasOneRequestAndResponse: false } api && _errors.Count == 0)
        {
            ReportError(api.Line, $"the API {api.Name} must have one request and one response");
        }

        _api = null;
        _isApiInvalid = false;
    }

    private void ParseField(string[] words, int indent, int line, string comment)
    {
        var depth = indent / IndentSize;
        if (depth > _invalidFieldDepth)
        {
            return;
        }

        _invalidFieldDepth = int.MaxValue;
        if (_message is null || indent % IndentSize != 0 || depth > _enclosingFields.Count + 1)
        {
            ReportError(line, "a field must be indented by two spaces for each level, below a section");
            _invalidFieldDepth = depth;
        }
        else if (ReadField(words, line, comment) is { } field)
        {
            AttachField(field, depth, line);
        }
        else
        {
            _invalidFieldDepth = depth;
        }
    }

    private void AttachField(FieldSpec field, int depth, int line)
    {
        _enclosingFields.RemoveRange(depth - 1, _enclosingFields.Count - (depth - 1));
        if (depth == 1)
        {
            var siblings = field.Type == "struct" ? _message!.CommonStructs : _message!.Fields;
            siblings.Add(field);
        }
        else
        {
            var parent = _enclosingFields[depth - 2];
            if (parent.IsPrimitive)
            {
                ReportError(line, $"{parent.Name} is of type {parent.Type} and cannot have fields");
            }

            parent.Fields.Add(field);
        }

        _enclosingFields.Add(field);
    }

    private FieldSpec? ReadField(string[] words, int line, string comment)
    {
        if (words.Length < 3)
        {
            ReportError(
                line,
                "a field is NAME TYPE VERSIONS, then any of: null VERSIONS, tag N VERSIONS, = DEFAULT, ignorable, never-compact");
            return null;
        }

        if (!TryParseRange(words[2], out var versions))
        {
            ReportError(line, DescribeInvalidRange(words[2]));
            return null;
        }

        // A common struct is written 'struct NAME VERSIONS', so that it reads as a definition.
        var isCommonStruct = words[0] == "struct";
        var name = isCommonStruct ? words[1] : words[0];
        var type = isCommonStruct ? "struct" : words[1];
        var field = new FieldSpec(name, type, versions, line) { Comment = comment };
        var seen = new HashSet<string>();
        for (var position = 3; position < words.Length;)
        {
            var word = words[position];
            if (!seen.Add(word))
            {
                ReportError(line, $"'{word}' is there twice");
                return null;
            }

            var error = ReadAttribute(field, words, ref position);
            if (error.Length > 0)
            {
                ReportError(line, error);
                return null;
            }
        }

        return field;
    }

    /// <returns>The error message; empty if the attribute is valid.</returns>
    private static string ReadAttribute(FieldSpec field, string[] words, ref int position)
    {
        var word = words[position++];
        var value = position < words.Length ? words[position] : "";
        switch (word)
        {
            case "ignorable":
                field.Ignorable = true;
                return "";
            case "never-compact":
                field.NeverCompact = true;
                return "";
            case "null":
                position++;
                field.Nullable = TryParseRange(value, out var nullable) ? nullable : Versions.None;
                return field.Nullable.IsNone ? $"null needs versions: {DescribeInvalidRange(value)}" : "";
            case "=":
                position++;
                field.Default = value == "\"\"" ? "" : value;
                return value.Length == 0 ? "'=' needs a default; the empty string is \"\"" : "";
            case "tag":
                var range = position + 1 < words.Length ? words[position + 1] : "";
                position += 2;
                field.Tag = TryParseKey(value, out var tag) ? tag : -1;
                field.Tagged = TryParseRange(range, out var tagged) ? tagged : Versions.None;
                if (field.Tag < 0)
                {
                    return $"tag needs a number, and '{value}' is none";
                }

                return field.Tagged.IsNone ? $"tag {tag} needs versions: {DescribeInvalidRange(range)}" : "";
            default:
                return $"'{word}' is no attribute of a field; those are: null VERSIONS, tag N VERSIONS, = DEFAULT, ignorable, never-compact";
        }
    }

    private static string DescribeInvalidRange(string text) =>
        $"'{text}' is no range of versions, such as 3+, 0-12 or 4";

    private static bool TryParseKey(string text, out int key) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out key) && key <= short.MaxValue;

    private static bool TryParseRange(string text, out Versions versions) => Versions.TryParse(text, out versions);

    private void ReportError(int line, string message) => _errors.Add(new SpecError(line, message));

    private sealed class Api(int key, string name, Versions versions, Versions flexible, int line)
    {
        public int Key { get; } = key;
        public string Name { get; } = name;
        public Versions Versions { get; } = versions;
        public Versions Flexible { get; } = flexible;
        public int Line { get; } = line;
        public List<string> Sections { get; } = [];

        public bool HasOneRequestAndResponse => Sections.Count == 2 && Sections[0] != Sections[1];
    }
}
