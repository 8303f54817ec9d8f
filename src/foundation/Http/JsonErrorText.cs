using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Milena.Http;

/// <summary>Describes a deserialization error in JSON terms. The serializer's own messages name .NET types.</summary>
public static class JsonErrorText
{
    /// <param name="type">What the text was read as.</param>
    /// <returns>A clause without a full stop, such as <c>'schema' must be a string</c>.</returns>
    public static string InWords(this JsonException problem, JsonTypeInfo type)
    {
        if (problem.InnerException is JsonException syntax)
        {
            // A syntax error comes from the reader, whose message names no .NET types.
            return $"it is no valid JSON: {syntax.Message.TrimEnd('.')}";
        }

        var start = problem.Message.IndexOf('\'');
        var end = problem.Message.IndexOf(" could not be mapped", StringComparison.Ordinal);
        if (start >= 0 && start < end)
        {
            return $"{problem.Message[start..end]} is unknown";
        }

        var path = problem.Path is { Length: > 1 } found ? found : "$";
        var place = path switch
        {
            "$" => "it",
            [_, '.', ..] => $"'{path[2..]}'",
            _ => $"'{path[1..]}'",
        };
        if (problem.InnerException?.Message.Contains("surrogate", StringComparison.Ordinal) == true)
        {
            return $"{place} holds half a surrogate pair, which is no character";
        }

        if (FindTypeAtPath(type, path) is not { } expected)
        {
            return $"{place} is not allowed";
        }

        return $"{place} must be {DescribeType(expected)}";
    }

    /// <summary>The type that the path leads to; null if the path does not exist in the types.</summary>
    private static JsonTypeInfo? FindTypeAtPath(JsonTypeInfo type, string path)
    {
        foreach (var name in SplitPath(path))
        {
            var next = type.Kind switch
            {
                JsonTypeInfoKind.Object =>
                    type.Properties.FirstOrDefault(property => property.Name == name)?.PropertyType,
                JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary => type.ElementType,
                _ => null,
            };
            if (next is null)
            {
                return type.Kind == JsonTypeInfoKind.None ? type : null;
            }

            type = type.Options.GetTypeInfo(next);
        }

        return type;
    }

    /// <summary>The steps of a path such as <c>$.references[0]['odd name']</c>.</summary>
    private static IEnumerable<string> SplitPath(string path)
    {
        var step = new StringBuilder();
        var isQuoted = false;
        foreach (var letter in path.Skip(1))
        {
            if (letter == '\'')
            {
                isQuoted = !isQuoted;
                continue;
            }

            if (letter is '.' or '[' && !isQuoted && step.Length > 0)
            {
                yield return step.ToString();
                step.Clear();
            }

            if (isQuoted || letter is not ('.' or '[' or ']'))
            {
                step.Append(letter);
            }
        }

        if (step.Length > 0)
        {
            yield return step.ToString();
        }
    }

    private static string DescribeType(JsonTypeInfo expected)
    {
        var type = Nullable.GetUnderlyingType(expected.Type) ?? expected.Type;
        return expected.Kind switch
        {
            JsonTypeInfoKind.Enumerable => "an array",
            JsonTypeInfoKind.Object => DescribeObject(expected),
            JsonTypeInfoKind.Dictionary => "an object",
            _ when type == typeof(string) => "a string",
            _ when type == typeof(bool) => "true or false",
            _ when type == typeof(int) => $"a whole number up to {int.MaxValue}",
            _ when type == typeof(long) => "a whole number",
            _ when type.IsPrimitive || type == typeof(decimal) => "a number",
            _ => "valid JSON without members that come twice",
        };
    }

    private static string DescribeObject(JsonTypeInfo type)
    {
        var required = type.Properties
            .Where(property => property.IsRequired)
            .Select(property => $"'{property.Name}'")
            .ToList();
        return required.Count > 0 ? $"an object with {string.Join(" and ", required)}" : "an object";
    }
}
