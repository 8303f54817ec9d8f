namespace Milena.Operations.Connectors;

/// <summary>A plug-in that connectors are made with.</summary>
/// <param name="Kind">source or sink.</param>
public sealed record ConnectorPlugin(string Class, string Kind, string Version)
{
    /// <summary>The class without its package.</summary>
    public string ShortName => Class[(Class.LastIndexOf('.') + 1)..];

    /// <summary>Display text from the plug-in; null if it has none. Apache Kafka workers never report it.</summary>
    public string? Title { get; init; }

    /// <inheritdoc cref="Title"/>
    public string? Description { get; init; }

    /// <summary>Whether the worker reports the plug-in as separately installed, as opposed to built in.</summary>
    public bool IsInstalled { get; init; }
}

/// <summary>A setting of a connector, as a form shows it.</summary>
/// <param name="Type">BOOLEAN, STRING, INT, PASSWORD, LIST, CLASS and others.</param>
/// <param name="Importance">HIGH, MEDIUM or LOW.</param>
/// <param name="Group">Null for settings of the connector itself that are in no group.</param>
/// <param name="Choices">Values that the connector proposes; empty where it proposes none.</param>
/// <param name="Errors">What is wrong with the value.</param>
public sealed record FormField(
    string Name,
    string Title,
    string Type,
    bool IsRequired,
    string? Default,
    string Importance,
    string Documentation,
    string? Group,
    IReadOnlyList<string> Choices,
    IReadOnlyList<string> Errors,
    bool IsVisible);

/// <summary>All settings of a connector in the order of their definition, validated against the given values.</summary>
public sealed record ConnectorForm(IReadOnlyList<FormField> Fields)
{
    /// <summary>A warning for each setting that has no effect. Apache Kafka workers report none.</summary>
    public IReadOnlyList<string> Warnings { get; init; } = [];

    public bool IsValid => Fields.All(formField => formField.Errors.Count == 0);
}

/// <summary>Records of a source as they would be written to their topics.</summary>
/// <param name="Notes">Status messages from the source connector.</param>
public sealed record SourcePreview(IReadOnlyList<SourcePreviewRecord> Records, IReadOnlyList<string> Notes);

/// <param name="Key">JSON, or a plain string.</param>
public sealed record SourcePreviewRecord(string Topic, string? Key, string? Value);
