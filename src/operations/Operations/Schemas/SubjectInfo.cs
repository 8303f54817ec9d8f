using Milena.Schemas;

namespace Milena.Operations.Schemas;

/// <summary>A subject in a list.</summary>
/// <param name="Type">AVRO, JSON or PROTOBUF.</param>
/// <param name="Versions">The number of versions.</param>
/// <param name="Latest">The latest version number.</param>
public sealed record SubjectSummary(
    string Subject, string Type, int Versions, int Latest, SettingValue Compatibility, SettingValue Mode);

/// <param name="Total">How many subjects the search finds, on all pages.</param>
public sealed record SubjectPage(IReadOnlyList<SubjectSummary> Subjects, int Total);

/// <summary>The value of a <see cref="RegistrySetting"/> for a subject or a context.</summary>
/// <param name="InForce">The effective value, which may be inherited.</param>
/// <param name="Own">
/// The value set at this level; null if it is inherited. The registry does not report this distinction for the default
/// context and the global level.
/// </param>
public sealed record SettingValue(string InForce, string? Own);

/// <summary>A version of a subject.</summary>
/// <param name="Text">The schema text as registered. Use <see cref="SchemaLayout"/> to format it.</param>
public sealed record SubjectVersion(
    string Subject, int Version, int Id, string Type, string Text, IReadOnlyList<SchemaReference> References);

/// <summary>A reason why a registry rejects a schema.</summary>
/// <param name="Reason">The registry's message.</param>
/// <param name="Path">
/// The location in the registry's notation, such as <c>/fields/1</c>, <c>#/properties/id</c> or <c>#/User/2</c>; null
/// if the registry gives none.
/// </param>
/// <param name="IsInNew">True if the path refers to the new schema; false for the registered schema.</param>
public sealed record SchemaProblem(string Reason, string? Path, bool IsInNew);
