using Milena.Schemas;

namespace Milena.Operations.Schemas;

/// <summary>A subject in a list.</summary>
/// <param name="Type">AVRO, JSON or PROTOBUF.</param>
/// <param name="Versions">How many there are.</param>
/// <param name="Latest">The number of the last one.</param>
public sealed record SubjectSummary(string Subject, string Type, int Versions, int Latest, SubjectCompatibility Compatibility);

/// <param name="Total">How many subjects the search finds, on all pages.</param>
public sealed record SubjectPage(IReadOnlyList<SubjectSummary> Subjects, int Total);

/// <param name="Level">As the registry names it: BACKWARD, FULL_TRANSITIVE and so on.</param>
/// <param name="IsOwn">False if the subject has no level of its own, and the global level applies.</param>
public sealed record SubjectCompatibility(string Level, bool IsOwn);

/// <summary>A version of a subject.</summary>
/// <param name="Text">As it was registered. <see cref="SchemaLayout"/> makes it readable.</param>
public sealed record SubjectVersion(string Subject, int Version, int Id, string Type, string Text, IReadOnlyList<SchemaReference> References);

/// <summary>A reason why a registry rejects a schema.</summary>
/// <param name="Reason">In the registry's words.</param>
/// <param name="Path">
/// Where in a schema, as the registry names places: <c>/fields/1</c>, <c>#/properties/id</c>, <c>#/User/2</c>; null where it does not say.
/// </param>
/// <param name="IsInNew">Whether the path is one of the new schema, and not of the registered one.</param>
public sealed record SchemaProblem(string Reason, string? Path, bool IsInNew);
