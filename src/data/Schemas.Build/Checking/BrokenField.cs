using System.Globalization;
using System.Text.RegularExpressions;

namespace Milena.Schemas.Build.Checking;

/// <summary>
/// An incompatibility between two schema versions, with the affected field's name. Registries report only a numeric
/// path.
/// </summary>
/// <param name="Name">The dotted field name, such as <c>address.zip</c>; empty for the schema's root.</param>
/// <param name="Place">The field's path in the new schema, or as much of that path as exists there.</param>
internal sealed record BrokenField(string Name, string Place, Incompatibility Problem)
{
    public static IEnumerable<BrokenField> Find(ParsedSchema current, ParsedSchema old, ReadingCheck check)
    {
        var (reader, writer) = check.ReaderIsOlder ? (old, current) : (current, old);
        if (reader is AvroSchema avroReader && writer is AvroSchema avroWriter)
        {
            return FindBrokenAvroFields(new Side(avroReader.Type, ""), new Side(avroWriter.Type, ""), "", check, []);
        }

        return Incompatibility.Read(reader.FindProblemsReading(writer, check)).Select(problem =>
        {
            var path = problem.Path ?? "";
            var steps = SchemaLocator.SplitPath(path);
            IEnumerable<string> names;
            if (current.Format == SchemaFormat.Protobuf)
            {
                names = steps.Select(step => ResolveProtobufStep(current, old, path, step));
            }
            else
            {
                // In JSON Schema, a property's name follows one of these keywords.
                names = steps.Where((_, i) => i > 0 && steps[i - 1] is "properties" or "required");
            }

            return new BrokenField(string.Join('.', names), path, problem);
        });
    }

    /// <summary>Replaces a field number by the field's name, if either schema has the field.</summary>
    private static string ResolveProtobufStep(ParsedSchema current, ParsedSchema old, string path, string step)
    {
        if (!char.IsAsciiDigit(step[0]))
        {
            return step;
        }

        return FindProtobufFieldName(current, path, step) ?? FindProtobufFieldName(old, path, step) ?? step;
    }

    private static string? FindProtobufFieldName(ParsedSchema schema, string path, string number)
    {
        if (SchemaLocator.FindLine(isProtobuf: true, schema.CanonicalText, path) is not { } line)
        {
            return null;
        }

        var declaration = Regex.Match(schema.CanonicalText.Split('\n')[line], $@"(\w+) = {number}\b");
        return declaration.Success ? declaration.Groups[1].Value : null;
    }

    /// <summary>
    /// Follows each problem's path through both schemas. A registry's path stops at a union, so this method continues
    /// into the matching branch to find the actual field.
    /// </summary>
    /// <param name="visited">The type pairs already compared. Prevents endless recursion on recursive types.</param>
    private static IEnumerable<BrokenField> FindBrokenAvroFields(
        Side reader, Side writer, string name, ReadingCheck check, HashSet<(AvroType, AvroType)> visited)
    {
        if (!visited.Add((reader.Type, writer.Type)))
        {
            return [];
        }

        return Incompatibility.Read(new AvroResolution(check).FindProblems(reader.Type, writer.Type)).SelectMany(
            problem =>
            {
                var (readerSide, writerSide, fieldName) = FollowPath(
                    reader, writer, name, SchemaLocator.SplitPath(problem.Path ?? ""));
                if (problem.Type == "MISSING_UNION_BRANCH")
                {
                    var branch = readerSide.Type.Parts.ToList()
                        .FindIndex(part => AvroResolution.Matches(part, writerSide.Type));
                    if (branch >= 0)
                    {
                        return FindBrokenAvroFields(
                            readerSide.EnterPart(branch), writerSide, fieldName, check, visited);
                    }
                }

                var newerSide = check.ReaderIsOlder ? writerSide : readerSide;
                return [new BrokenField(fieldName, newerSide.Path, problem)];
            });
    }

    private static (Side Reader, Side Writer, string Name) FollowPath(
        Side reader, Side writer, string name, string[] steps)
    {
        switch (steps)
        {
            case ["fields", var position, .. var rest]:
                var field = reader.Type.Fields[int.Parse(position, CultureInfo.InvariantCulture)];
                var writerField = field.Aliases.Prepend(field.Name).Select(writer.Type.FieldsByName.GetValueOrDefault)
                    .FirstOrDefault(avroField => avroField != null);
                var writerSide = writerField is null ? writer : writer.EnterField(writerField);
                return FollowPath(reader.EnterField(field), writerSide, $"{name}.{field.Name}".TrimStart('.'), rest);
            case ["type", .. var rest]:
                return FollowPath(reader, writer, name, rest);
            case ["items" or "values", .. var rest]:
                return FollowPath(reader.EnterPart(0), writer.EnterPart(0), name, rest);
            case [var step, .. var rest] when int.TryParse(step, CultureInfo.InvariantCulture, out var branch):
                return FollowPath(reader, writer.EnterPart(branch), name, rest);
            default:
                return (reader, writer, name);
        }
    }

    /// <summary>A type, and the path to it in its schema's JSON.</summary>
    private sealed record Side(AvroType Type, string Path)
    {
        public Side EnterField(AvroField field) => new(field.Type, $"{Path}/fields/{field.Position}/type");

        public Side EnterPart(int index)
        {
            var step = Type.Kind switch
            {
                AvroKind.Array => "items",
                AvroKind.Map => "values",
                _ => $"{index}",
            };
            return new Side(Type.Parts[index], $"{Path}/{step}");
        }
    }
}
