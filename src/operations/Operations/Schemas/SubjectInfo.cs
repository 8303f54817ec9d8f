using Milena.Schemas;

namespace Milena.Operations.Schemas;

/// <summary>A subject in a list.</summary>
/// <param name="Type">AVRO, JSON or PROTOBUF.</param>
/// <param name="Versions">How many there are.</param>
/// <param name="Latest">The number of the last one.</param>
public sealed record SubjectSummary(
    string Subject, string Type, int Versions, int Latest, SettingValue Compatibility, SettingValue Mode);

/// <param name="Total">How many subjects the search finds, on all pages.</param>
public sealed record SubjectPage(IReadOnlyList<SubjectSummary> Subjects, int Total);

/// <summary>The value of a <see cref="RegistrySetting"/> for a subject or a context.</summary>
/// <param name="Own">
/// Null where it follows the next wider level. The registry does not tell that of the default context and of all
/// contexts.
/// </param>
public sealed record SettingValue(string InForce, string? Own);

/// <summary>A version of a subject.</summary>
/// <param name="Text">As it was registered. <see cref="SchemaLayout"/> makes it readable.</param>
public sealed record SubjectVersion(
    string Subject, int Version, int Id, string Type, string Text, IReadOnlyList<SchemaReference> References);

/// <summary>A reason why a registry rejects a schema.</summary>
/// <param name="Reason">In the registry's words.</param>
/// <param name="Path">
/// Where in a schema, as the registry names places: <c>/fields/1</c>, <c>#/properties/id</c>, <c>#/User/2</c>; null
/// where it does not say.
/// </param>
/// <param name="IsInNew">Whether the path is one of the new schema, and not of the registered one.</param>
public sealed record SchemaProblem(string Reason, string? Path, bool IsInNew);
