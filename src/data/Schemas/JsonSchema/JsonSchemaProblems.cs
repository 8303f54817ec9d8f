namespace Milena.Schemas;

/// <summary>Describes incompatibilities between two JSON Schemas.</summary>
/// <remarks>
/// <see cref="Incompatibility"/> parses these texts: it takes the path, and the first "new" or "old" after it.
/// </remarks>
internal static class JsonSchemaProblems
{
    public static string Describe(string type, string path, ReadingCheck check)
    {
        var reader = check.Reader;
        var writer = check.Writer;
        var description = type switch
        {
            "REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL" =>
                $"At path '{path}', a property is unknown to the {writer} schema and required by the {reader} one",
            _ when type.EndsWith("ADDED_TO_OPEN_CONTENT_MODEL", StringComparison.Ordinal) =>
                $"At path '{path}', the {writer} schema allows any value, and the {reader} one restricts it",
            _ when type.EndsWith("REMOVED_FROM_CLOSED_CONTENT_MODEL", StringComparison.Ordinal) =>
                $"At path '{path}', the {writer} schema allows a property or item that the {reader} one forbids",
            "PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL"
                or "ITEM_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL" =>
                $"At path '{path}', the {writer} schema declares something that does not fit the rule that the {reader} one has for undeclared "
                    + "properties or items",
            "PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL"
                or "ITEM_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL" =>
                $"At path '{path}', the {writer} schema has only its rule for undeclared properties or items, and the {reader} one declares "
                    + "something that allows less",
            "TYPE_CHANGED" or "TYPE_NARROWED" or "COMBINED_TYPE_CHANGED" or "COMBINED_TYPE_SUBSCHEMAS_CHANGED"
                or "ENUM_ARRAY_CHANGED" =>
                $"At path '{path}', the {reader} schema does not accept every type or value that the {writer} one does",
            _ when type.EndsWith("_CHANGED", StringComparison.Ordinal) =>
                $"At path '{path}', the {reader} schema has another constraint than the {writer} one",
            _ when type.EndsWith("_INCREASED", StringComparison.Ordinal) || type == "MULTIPLE_OF_EXPANDED" =>
                $"At path '{path}', the {reader} schema sets a higher number than the {writer} one, and so accepts fewer values",
            _ when type.EndsWith("_DECREASED", StringComparison.Ordinal) =>
                $"At path '{path}', the {reader} schema sets a lower number than the {writer} one, and so accepts fewer values",
            _ when type.EndsWith("_NARROWED", StringComparison.Ordinal) =>
                $"At path '{path}', the {reader} schema lacks alternatives that the {writer} one lists",
            _ when type.EndsWith("_EXTENDED", StringComparison.Ordinal) =>
                $"At path '{path}', the {reader} schema lists requirements that the {writer} one does not have",
            _ => $"At path '{path}', the {reader} schema has a constraint that data of the {writer} one need not meet",
        };
        return $"{{errorType:\"{type}\", description:\"{description}\"}}";
    }
}
