using System.Text.Json;

namespace Milena.Sql.Tests;

/// <summary>Compares a response with what a case expects of it.</summary>
internal static class ResultComparison
{
    /// <summary>
    /// Finds the first difference between the expected and the actual result. Fields that the expected result omits
    /// are not compared, except that an omitted error means success. Keys, values and rows must match exactly. Records
    /// are compared only for the expected topics, and error messages are matched by substring.
    /// </summary>
    /// <returns>A description of the difference, or null if the results match.</returns>
    public static string? FindDifference(JsonElement wanted, JsonElement result)
    {
        if (!wanted.TryGetProperty("error", out _)
            && result.GetProperty("error") is { ValueKind: not JsonValueKind.Null } error)
        {
            return $"there is an error: {error}";
        }

        foreach (var part in wanted.EnumerateObject())
        {
            var actual = result.GetProperty(part.Name);
            var difference = part.Name switch
            {
                "error" => CompareErrors(part.Value, actual),
                "records" => CompareRecordsByTopic(part.Value, actual),
                "sources" or "topics" => FindMissingElement(part.Value, actual),
                _ => CompareLists([.. part.Value.EnumerateArray()], [.. actual.EnumerateArray()]),
            };
            if (difference is not null)
            {
                return $"{part.Name}: {difference}";
            }
        }

        return null;
    }

    private static string? CompareRecordsByTopic(JsonElement wanted, JsonElement actual)
    {
        var topics = wanted.EnumerateArray().Select(TopicOf).Distinct();
        return topics.Select(topic => CompareLists(Records(wanted, topic), Records(actual, topic)))
            .FirstOrDefault(difference => difference is not null);
    }

    private static string? FindMissingElement(JsonElement wanted, JsonElement actual)
    {
        foreach (var element in wanted.EnumerateArray())
        {
            if (!actual.EnumerateArray().Any(other => CompareFields(element, other) is null))
            {
                return $"There is no {element} in {actual}.";
            }
        }

        return null;
    }

    private static string? CompareErrors(JsonElement wanted, JsonElement actual)
    {
        if (wanted.ValueKind == JsonValueKind.Null || actual.ValueKind == JsonValueKind.Null)
        {
            return wanted.ValueKind == actual.ValueKind ? null : $"expected {wanted}, and there is {actual}.";
        }

        var isSame = actual.GetProperty("message").GetString()!.Contains(
            wanted.GetProperty("message").GetString()!, StringComparison.Ordinal)
            && (!wanted.TryGetProperty("statement", out var statement)
                || statement.GetRawText() == actual.GetProperty("statement").GetRawText());
        return isSame ? null : $"expected {wanted}, and there is {actual}.";
    }

    private static string? CompareLists(List<JsonElement> wanted, List<JsonElement> actual) =>
        wanted.Count == actual.Count
            ? wanted.Zip(actual, CompareFields).FirstOrDefault(text => text is not null)
            : $"expected {wanted.Count}, and there are {actual.Count}: {string.Join(" ", actual)}";

    private static string? CompareFields(JsonElement wanted, JsonElement actual) =>
        wanted.EnumerateObject()
            .All(part => actual.TryGetProperty(part.Name, out var other) && IsSame(part.Value, other))
            ? null
            : $"expected {wanted}, and there is {actual}.";

    /// <summary>Fields may come in any order; numbers are the same only with the same digits.</summary>
    private static bool IsSame(JsonElement wanted, JsonElement actual) =>
        wanted.ValueKind == actual.ValueKind && wanted.ValueKind switch
        {
            JsonValueKind.Object => wanted.EnumerateObject().Count() == actual.EnumerateObject().Count()
                && wanted.EnumerateObject()
                    .All(field => actual.TryGetProperty(field.Name, out var other) && IsSame(field.Value, other)),
            JsonValueKind.Array =>
                wanted.GetArrayLength() == actual.GetArrayLength()
                    && wanted.EnumerateArray().Zip(actual.EnumerateArray(), IsSame).All(flag => flag),
            JsonValueKind.String => wanted.GetString() == actual.GetString(),
            _ => wanted.GetRawText() == actual.GetRawText(),
        };

    private static string TopicOf(JsonElement record) => record.GetProperty("topic").GetString()!;

    private static List<JsonElement> Records(JsonElement records, string topic) =>
        [.. records.EnumerateArray().Where(record => TopicOf(record) == topic)];
}
