namespace Milena.Schemas.Build.Checking;

/// <summary>Says what to change in a schema so that a problem goes away.</summary>
internal static class Fixes
{
    private const string AddNewFieldFix = "Keep the type, and add a field with another name for the new one.";

    /// <returns>The suggested fix, followed by the error with which a registry would reject the schema.</returns>
    public static string Describe(Incompatibility problem, bool readerIsOlder) =>
        $"{SuggestFix(problem.Type, readerIsOlder)} [{problem.Reason}]";

    private static string SuggestFix(string type, bool readerIsOlder) => type switch
    {
        // Avro
        "READER_FIELD_MISSING_DEFAULT_VALUE" when readerIsOlder =>
            "Keep the field. Give it a \"default\" now, and remove it in a later version.",
        "READER_FIELD_MISSING_DEFAULT_VALUE" =>
            "Give the field a \"default\". If it was renamed, put its old name into \"aliases\".",
        "NAME_MISMATCH" when readerIsOlder => "Keep the old name.",
        "NAME_MISMATCH" => "Keep the old name, or put it into the \"aliases\" of one type or field.",
        "MISSING_ENUM_SYMBOLS" when readerIsOlder =>
            "Give the enum a \"default\" now, and add symbols in a later version.",
        "MISSING_ENUM_SYMBOLS" => "Keep the symbols, or give the enum a \"default\".",
        "MISSING_UNION_BRANCH" when readerIsOlder => AddNewFieldFix,
        "MISSING_UNION_BRANCH" => "Keep every type that the field had.",
        "TYPE_MISMATCH" or "FIXED_SIZE_MISMATCH" => AddNewFieldFix,

        // Protobuf
        "PACKAGE_CHANGED" => "Keep the package. 'option csharp_namespace' changes the namespace in C# alone.",
        "MESSAGE_REMOVED" when readerIsOlder => "Put the new message into another file.",
        "MESSAGE_REMOVED" => "Keep the message under its name.",
        "REQUIRED_FIELD_ADDED" or "REQUIRED_FIELD_REMOVED" =>
            "Keep the required fields as they are, and make a new field optional.",
        "ONEOF_FIELD_REMOVED" when readerIsOlder => "Add the field outside of the oneof.",
        "ONEOF_FIELD_REMOVED" => "Keep the field, and mark it with [deprecated = true].",
        "MULTIPLE_FIELDS_MOVED_TO_ONEOF" or "FIELD_MOVED_TO_EXISTING_ONEOF" =>
            "Leave the fields where they were, and give the oneof new ones.",
        _ when type.StartsWith("FIELD_", StringComparison.Ordinal) =>
            "Keep the type, and add a field with another number for the new one.",

        // JSON Schema
        _ when readerIsOlder => SuggestJsonSchemaFix(type).Forward,
        _ => SuggestJsonSchemaFix(type).Backward,
    };

    /// <returns>The fix if the reader is the older schema, and the fix if it is the newer one.</returns>
    private static (string Forward, string Backward) SuggestJsonSchemaFix(string type)
    {
        if (type.StartsWith("REQUIRED_", StringComparison.Ordinal)
            && !type.EndsWith("_OPEN_CONTENT_MODEL", StringComparison.Ordinal))
        {
            return (
                Forward: "Keep the property, and keep it \"required\".",
                Backward: "Take the property out of \"required\", or give it a \"default\".");
        }

        if (type.Contains("_ADDED_", StringComparison.Ordinal))
        {
            return (
                Forward: "Keep the property or item.",
                Backward: "Leave it out: old data may hold any value there. "
                    + "Only an object with \"additionalProperties\": false can get properties later.");
        }

        if (type.Contains("_REMOVED_", StringComparison.Ordinal))
        {
            return (
                Forward: "Leave it out: the earlier version does not allow it.",
                Backward: "Keep the property or item.");
        }

        if (type.Contains("TYPE", StringComparison.Ordinal))
        {
            return (Forward: AddNewFieldFix, Backward: AddNewFieldFix);
        }

        return (
            Forward: "Allow no value that the earlier version refuses.",
            Backward: "Allow every value that the earlier version allows.");
    }
}
