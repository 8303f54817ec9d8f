namespace Milena.Connect.Api;

/// <summary>The types of settings, by the names that Connect's REST API gives them.</summary>
public enum ConfigType
{
    /// <summary><c>true</c> or <c>false</c>.</summary>
    Boolean,

    /// <summary>Any text.</summary>
    String,

    /// <summary>A whole number of 32 bits.</summary>
    Int,

    /// <summary>A whole number of 16 bits.</summary>
    Short,

    /// <summary>A whole number of 64 bits.</summary>
    Long,

    /// <summary>A number that may have a fraction.</summary>
    Double,

    /// <summary>A comma-separated list of strings.</summary>
    List,

    /// <summary>The name of a class or plug-in.</summary>
    Class,

    /// <summary>A secret text, which is shown as <see cref="Password.Hidden"/>.</summary>
    Password,
}

/// <summary>How prominently forms and manuals show a setting.</summary>
public enum ConfigImportance
{
    /// <summary>Most users must look at it.</summary>
    High,

    /// <summary>Some users change it.</summary>
    Medium,

    /// <summary>Few users change it.</summary>
    Low,
}

/// <summary>How much space a form gives to a value.</summary>
public enum ConfigWidth
{
    /// <summary>No width is suggested.</summary>
    None,

    /// <summary>For a number or a word.</summary>
    Short,

    /// <summary>For a name.</summary>
    Medium,

    /// <summary>For a URL, a list or a query.</summary>
    Long,
}

/// <summary>One setting of a connector, a transform or a converter. Forms are built from it.</summary>
/// <param name="Documentation">What it does, in a sentence or two.</param>
public sealed record ConfigKey(string Name, ConfigType Type, string Documentation)
{
    /// <summary>
    /// Whether a value must be given. Settings with neither this nor a default are null when they are left out.
    /// </summary>
    public bool IsRequired { get; init; }

    /// <summary>The default value as a user would write it; null for none.</summary>
    public string? Default { get; init; }

    /// <summary>How prominently forms and manuals show the setting.</summary>
    public ConfigImportance Importance { get; init; } = ConfigImportance.Medium;

    /// <summary>The section of a form in which the setting appears; null for none.</summary>
    public string? Group { get; init; }

    /// <summary>The label in a form; null to use the name.</summary>
    public string? DisplayName { get; init; }

    /// <summary>How wide a form makes the setting's input.</summary>
    public ConfigWidth Width { get; init; } = ConfigWidth.Medium;

    /// <summary>Settings whose recommendations or visibility depend on this one.</summary>
    public IReadOnlyList<string> Dependents { get; init; } = [];

    /// <summary>The allowed values, compared without regard to case; empty to allow any value.</summary>
    public IReadOnlyList<string> AllowedValues { get; init; } = [];

    /// <summary>
    /// Whether the value names a file or folder on the worker's machine. A secured worker accepts such a path in a
    /// connector's settings only if it lies in one of the allowed folders.
    /// </summary>
    public bool IsPath { get; init; }

    /// <summary>Validates a parsed value: returns an error message, or null if the value is valid.</summary>
    public Func<object, string?>? FindProblem { get; init; }

    /// <summary>Values to choose from, given the other settings.</summary>
    public Func<ConfigValues, IReadOnlyList<string>>? Recommend { get; init; }

    /// <summary>Decides from the other settings whether forms show this setting; null to always show it.</summary>
    public Func<ConfigValues, bool>? IsVisible { get; init; }
}
