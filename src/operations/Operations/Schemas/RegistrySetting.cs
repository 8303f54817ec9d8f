namespace Milena.Operations.Schemas;

/// <summary>A registry setting that is set on a subject, or inherited from its context or the global level.</summary>
public sealed class RegistrySetting
{
    public const string ReadWrite = "READWRITE";
    public const string Import = "IMPORT";

    private RegistrySetting(string path, string requestName, string responseName, IReadOnlyList<string> values)
    {
        Path = path;
        RequestPropertyName = requestName;
        Responded = responseName;
        Values = values;
    }

    /// <summary>How new versions may differ from those before them.</summary>
    public static RegistrySetting Compatibility { get; } = new(
        "config",
        "compatibility",
        "compatibilityLevel",
        ["BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE", "NONE"]);

    /// <summary>Whether schemas can be registered, and whether they are imported with their existing ids.</summary>
    public static RegistrySetting Mode { get; } = new("mode", "mode", "mode", [ReadWrite, "READONLY", Import]);

    /// <summary>The valid values. The first is the default.</summary>
    public IReadOnlyList<string> Values { get; }

    internal string Path { get; }

    /// <summary>The setting's JSON property name in requests.</summary>
    internal string RequestPropertyName { get; }

    /// <summary>The setting's JSON property name in responses.</summary>
    public string Responded { get; }
}

/// <summary>
/// Helpers for schema contexts, which are namespaces for subjects and ids. A subject outside the default context is
/// written <c>:.context:subject</c>.
/// </summary>
public static class SchemaContexts
{
    public const string Default = ".";

    public static string Of(string subject) => subject.Split(':', 3) is ["", ['.', ..] context, _] ? context : Default;

    /// <summary>Qualifies a subject name with a context, unless the name is already qualified.</summary>
    public static string Within(string context, string subject) =>
        subject.StartsWith(":.", StringComparison.Ordinal) ? subject : LevelOf(context) + subject;

    /// <summary>
    /// Returns a context's subject prefix, which is also the name used to address the context's settings.
    /// </summary>
    /// <param name="context">With or without its leading dot; null for all contexts.</param>
    public static string LevelOf(string? context) => context switch
    {
        null => ":.__GLOBAL:",
        Default or "" => "",
        ['.', ..] => $":{context}:",
        _ => $":.{context}:",
    };
}
