namespace Milena.Schemas;

/// <summary>The messages with which Confluent's registry describes incompatibilities between two JSON Schemas.</summary>
internal static class JsonSchemaProblems
{
    public static string Describe(string type, string path, ReadingCheck check)
    {
        var (reader, writer) = (check.Reader, check.Writer);
        var description = type switch
        {
            "REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL" =>
                $"The {reader} schema has an unopen content model and has a required property at path '{path}' "
                    + $"which is missing in the {writer} schema",
            _ when type.EndsWith("ADDED_TO_OPEN_CONTENT_MODEL", StringComparison.Ordinal) =>
                $"The {reader} schema has an open content model and has a property or item at path '{path}' which is missing in the {writer} schema",
            _ when type.EndsWith("REMOVED_FROM_CLOSED_CONTENT_MODEL", StringComparison.Ordinal) =>
                $"The {reader} has a closed content model and is missing a property or item present at path '{path}' in the {writer} schema",
            "PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL" or "ITEM_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL" =>
                $"A property or item is missing in the {reader} schema but present at path '{path}' in the {writer} schema "
                    + "and is not covered by its partially open content model",
            "PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL" or "ITEM_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL" =>
                $"The {reader} schema has a property or item at path '{path}' which is missing in the {writer} schema "
                    + "and is not covered by its partially open content model",
            "TYPE_CHANGED" or "TYPE_NARROWED" or "COMBINED_TYPE_CHANGED" or "COMBINED_TYPE_SUBSCHEMAS_CHANGED" or "ENUM_ARRAY_CHANGED" =>
                $"A type at path '{path}' is different between the {reader} schema and the {writer} schema",
            _ when type.EndsWith("_CHANGED", StringComparison.Ordinal) =>
                $"The value at path '{path}' is different between the {reader} and {writer} schema",
            _ when type.EndsWith("_INCREASED", StringComparison.Ordinal) || type == "MULTIPLE_OF_EXPANDED" =>
                $"The value at path '{path}' in the {reader} schema is more than its value in the {writer} schema",
            _ when type.EndsWith("_DECREASED", StringComparison.Ordinal) =>
                $"The value at path '{path}' in the {reader} schema is less than its value in the {writer} schema",
            _ when type.EndsWith("_NARROWED", StringComparison.Ordinal) =>
                $"An array or combined type at path '{path}' has fewer elements in the {reader} schema than the {writer} schema",
            _ when type.EndsWith("_EXTENDED", StringComparison.Ordinal) =>
                $"An array or combined type at path '{path}' has more elements in the {reader} schema than the {writer} schema",
            _ => $"The keyword at path '{path}' in the {reader} schema is not present in the {writer} schema",
        };
        return $"{{errorType:\"{type}\", description:\"{description}\"}}";
    }
}
