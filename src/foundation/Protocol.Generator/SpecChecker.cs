using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using System.Text.RegularExpressions;

namespace Milena.Protocol.Generator;

/// <summary>
/// Finds semantic errors in a syntactically valid spec. Otherwise they would show only as C# compiler errors, or not at
/// all.
/// </summary>
internal sealed class SpecChecker
{
    private static readonly Regex NamePattern = new("^[A-Z][A-Za-z0-9]*$");

    private static readonly string[] ReservedMessageMembers =
        ["ApiKey", "LowestVersion", "HighestVersion", "FirstFlexibleVersion", "TryRead", "Read", "Write"];

    private static readonly string[] ReservedStructMembers = ["MinBytes", "IsDefault", "Read", "Write"];

    private readonly MessageSpec _message;
    private readonly Dictionary<string, FieldSpec> _structs = [];
    private readonly List<SpecError> _errors = [];

    private SpecChecker(MessageSpec message) => _message = message;

    public static IEnumerable<SpecError> Check(IEnumerable<MessageSpec> messages) => messages.SelectMany(message =>
    {
        var checker = new SpecChecker(message);
        checker.Check();
        return checker._errors;
    });

    private void Check()
    {
        ReportErrorIf(
            !NamePattern.IsMatch(_message.Name),
            _message.Line,
            $"{_message.Name} is no name: letters and digits, a capital first");
        ReportErrorIf(
            _message.Versions.IsNone || _message.Versions.Highest == Versions.Open,
            _message.Line,
            $"the versions of {_message.Name} must have an end");
        ReportErrorIf(
            !_message.Flexible.IsNone && _message.Flexible.Highest != Versions.Open,
            _message.Line,
            $"{_message.Name} is flexible in no version or in all from one on, not in {_message.Flexible}");
        CollectStructs();
        CheckFields(_message.Name, _message.Fields, ReservedMessageMembers);
        foreach (var definition in _structs.Values)
        {
            CheckFields(SpecParser.GetTypeName(definition), definition.Fields, ReservedStructMembers);
        }

        if (_errors.Count == 0)
        {
            CheckContents();
        }
    }

    private void CollectStructs()
    {
        foreach (var definition in _message.Structs)
        {
            var name = SpecParser.GetTypeName(definition);
            if (_structs.TryGetValue(name, out var first))
            {
                ReportError(
                    Math.Max(definition.Line, first.Line),
                    $"the struct {name} is already defined in line {Math.Min(definition.Line, first.Line)}");
                continue;
            }

            _structs.Add(name, definition);
            ReportErrorIf(
                !NamePattern.IsMatch(name),
                definition.Line,
                $"{name} is no name of a struct: letters and digits, a capital first");
            ReportErrorIf(name == _message.Name, definition.Line, $"the struct {name} bears the name of its message");
            ReportErrorIf(definition.Fields.Count == 0, definition.Line, $"the struct {name} has no fields");
        }
    }

    private void CheckFields(string owner, List<FieldSpec> fields, string[] reservedNames)
    {
        foreach (var field in fields)
        {
            ReportErrorIf(
                !NamePattern.IsMatch(field.Name),
                field.Line,
                $"{field.Name} is no name of a field: letters and digits, a capital first");
            ReportErrorIf(
                field.Name == _message.Name || reservedNames.Contains(field.Name),
                field.Line,
                $"{field.Name} is already something else in the class {owner}");
            ReportErrorIf(
                fields.First(spec => spec.Name == field.Name) != field,
                field.Line,
                $"{owner} has a field {field.Name} already");
            ReportErrorIf(field.Versions.IsNone, field.Line, $"{field.Name} is in no version");
            ReportErrorIf(
                !field.IsPrimitive && !_structs.ContainsKey(field.Type),
                field.Line,
                $"the type {field.Type} of {field.Name} is neither a primitive nor a struct of {_message.Name}");
            CheckNull(field);
            CheckDefault(field);
            CheckTag(field, fields);
            ReportErrorIf(
                field.NeverCompact && !field.IsArray && field.Type is not ("string" or "bytes" or "records"),
                field.Line,
                $"{field.Name} of type {field.Type} has no compact form to be kept from");
        }
    }

    private void CheckNull(FieldSpec field)
    {
        var canBeNull = field.IsArray || !field.IsPrimitive || field.Type is "string" or "bytes" or "records";
        ReportErrorIf(
            !field.Nullable.IsNone && !canBeNull, field.Line, $"{field.Name} of type {field.Type} cannot be null");
        ReportErrorIf(
            !field.Nullable.IsNone && !field.Versions.Overlaps(field.Nullable),
            field.Line,
            $"{field.Name} may be null in versions {field.Nullable}, and is in versions {field.Versions}");
    }

    private void CheckDefault(FieldSpec field)
    {
        var text = field.Default;
        if (text == "null")
        {
            ReportErrorIf(
                field.Nullable.IsNone, field.Line, $"{field.Name} is null by default, but may be null in no version");
        }
        else if (text is not null)
        {
            var type = field.IsArray ? $"[]{field.Type}" : field.Type;
            ReportErrorIf(
                !IsValidDefault(field, text),
                field.Line,
                $"'{text}' is no default of {field.Name}, which is of type {type}");
        }
    }

    private static bool IsValidDefault(FieldSpec field, string text) => field.Type switch
    {
        _ when field.IsArray => false,
        "bool" => text is "true" or "false",
        "int8" => IsBetween(text, sbyte.MinValue, sbyte.MaxValue),
        "int16" => IsBetween(text, short.MinValue, short.MaxValue),
        "uint16" => IsBetween(text, ushort.MinValue, ushort.MaxValue),
        "int32" => IsBetween(text, int.MinValue, int.MaxValue),
        "uint32" => IsBetween(text, uint.MinValue, uint.MaxValue),
        "int64" => IsBetween(text, long.MinValue, long.MaxValue),
        "float64" => double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out _),
        "error" => text == "0",
        "string" => text.IndexOfAny(['"', '\\']) < 0,
        _ => false,
    };

    private static bool IsBetween(string text, long lowest, long highest)
    {
        var isHex = text.StartsWith("0x", StringComparison.Ordinal);
        var digits = isHex ? text.Substring(2) : text;
        var style = isHex ? NumberStyles.AllowHexSpecifier : NumberStyles.AllowLeadingSign;
        return long.TryParse(digits, style, CultureInfo.InvariantCulture, out var number)
            && number >= lowest && number <= highest;
    }

    private void CheckTag(FieldSpec field, List<FieldSpec> fields)
    {
        if (field.Tag < 0)
        {
            return;
        }

        ReportErrorIf(
            !_message.Flexible.Contains(field.Tagged),
            field.Line,
            $"{field.Name} has a tag in versions {field.Tagged}, of which some are not flexible");
        ReportErrorIf(
            !field.Versions.Contains(field.Tagged) || field.Tagged.Highest != field.Versions.Highest,
            field.Line,
            $"{field.Name} is in versions {field.Versions}, and must have its tag from one of them to the last, not in {field.Tagged}");
        var first = fields.First(spec => spec.Tag == field.Tag);
        ReportErrorIf(first != field, field.Line, $"tag {field.Tag} of {field.Name} is already that of {first.Name}");
    }

    /// <summary>
    /// Rejects recursive structs, which could nest without end, and array elements of zero bytes, whose number would be
    /// unbounded.
    /// </summary>
    private void CheckContents()
    {
        var recursiveStruct = _structs.Values.FirstOrDefault(
            definition => ContainsStruct(definition, SpecParser.GetTypeName(definition), []));
        if (recursiveStruct is not null)
        {
            ReportError(recursiveStruct.Line, $"the struct {SpecParser.GetTypeName(recursiveStruct)} holds itself");
            return;
        }

        var allFields = _message.Fields.Concat(_structs.Values.SelectMany(definition => definition.Fields));
        foreach (var field in allFields.Where(field => field.IsArray && !field.IsPrimitive))
        {
            for (int version = _message.Versions.Lowest; version <= _message.Versions.Highest; version++)
            {
                var versions = new Versions((short)version, (short)version);
                if (field.Versions.Overlaps(versions) && !HasNonEmptyEncoding(_structs[field.Type], versions))
                {
                    ReportError(
                        field.Line,
                        $"an element of {field.Name} takes no bytes in version {version}, which would not bound their number");
                    break;
                }
            }
        }
    }

    private bool ContainsStruct(FieldSpec definition, string name, HashSet<string> seen)
    {
        foreach (var field in definition.Fields.Where(field => !field.IsPrimitive))
        {
            if (field.Type == name)
            {
                return true;
            }

            var isFirstVisit = seen.Add(field.Type);
            if (isFirstVisit && ContainsStruct(_structs[field.Type], name, seen))
            {
                return true;
            }
        }

        return false;
    }

    private bool HasNonEmptyEncoding(FieldSpec definition, Versions version)
    {
        // A flexible struct has at least the count of its tagged fields.
        if (_message.Flexible.Contains(version))
        {
            return true;
        }

        foreach (var field in definition.Fields.Where(field => field.Versions.Overlaps(version)))
        {
            var hasOwnBytes = field.IsPrimitive || field.IsArray || field.Nullable.Overlaps(version);
            if (hasOwnBytes || HasNonEmptyEncoding(_structs[field.Type], version))
            {
                return true;
            }
        }

        return false;
    }

    private void ReportErrorIf(bool isInvalid, int line, string message)
    {
        if (isInvalid)
        {
            ReportError(line, message);
        }
    }

    private void ReportError(int line, string message) => _errors.Add(new SpecError(line, message));
}
