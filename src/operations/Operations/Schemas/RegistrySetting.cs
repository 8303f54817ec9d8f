namespace Milena.Operations.Schemas;

/// <summary>A setting that a subject has of its own, from its context, or from all contexts.</summary>
public sealed class RegistrySetting
{
    public const string ReadWrite = "READWRITE";
    public const string Import = "IMPORT";

    private RegistrySetting(string path, string requestName, string responseName, IReadOnlyList<string> values)
    {
        Path = path;
        Asked = requestName;
        Responded = responseName;
        Values = values;
    }

    /// <summary>How new versions may differ from those before them.</summary>
    public static RegistrySetting Compatibility { get; } = new(
        "config",
        "compatibility",
        "compatibilityLevel",
        ["BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE", "NONE"]);

    /// <summary>Whether schemas can be registered, and whether they bring their ids along.</summary>
    public static RegistrySetting Mode { get; } = new("mode", "mode", "mode", [ReadWrite, "READONLY", Import]);

    /// <summary>As the registry names them, the default first.</summary>
    public IReadOnlyList<string> Values { get; }

    internal string Path { get; }

    /// <summary>Its name in requests.</summary>
    internal string Asked { get; }

    /// <summary>Its name in responses.</summary>
    public string Responded { get; }
}

/// <summary>
/// Contexts keep subjects and ids apart. A subject outside the default context is written <c>:.context:subject</c>.
/// </summary>
public static class SchemaContexts
{
    public const string Default = ".";

    public static string Of(string subject) => subject.Split(':', 3) is ["", ['.', ..] context, _] ? context : Default;

    /// <summary>The full name of a subject in a context. A name that has a context of its own keeps it.</summary>
    public static string Within(string context, string subject) =>
        subject.StartsWith(":.", StringComparison.Ordinal) ? subject : LevelOf(context) + subject;

    /// <summary>
    /// The name under which a context has its settings, and with which the names of its subjects begin.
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
