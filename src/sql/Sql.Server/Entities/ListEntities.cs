namespace Milena.Sql.Server.Entities;

internal sealed record TopicList(string StatementText, IReadOnlyList<TopicEntity> Topics) : Entity(StatementText);

/// <param name="ReplicaInfo">The number of replicas of each partition.</param>
internal sealed record TopicEntity(string Name, IReadOnlyList<int> ReplicaInfo);

internal sealed record TopicListExtended(string StatementText, IReadOnlyList<TopicEntityExtended> Topics)
    : Entity(StatementText);

internal sealed record TopicEntityExtended(
    string Name, IReadOnlyList<int> ReplicaInfo, int ConsumerCount, int ConsumerGroupCount);

/// <param name="OverwrittenProperties">The names of the settings that the session has changed.</param>
/// <param name="DefaultProperties">The names of the settings that have their default value.</param>
internal sealed record PropertyList(
    string StatementText,
    IReadOnlyList<PropertyEntity> Properties,
    IReadOnlyList<string> OverwrittenProperties,
    IReadOnlyList<string> DefaultProperties) : Entity(StatementText);

/// <param name="Editable">Whether SET or ALTER SYSTEM can change it.</param>
/// <param name="Level">QUERY or SERVER.</param>
internal sealed record PropertyEntity(string Name, string Scope, string? Value, bool Editable, string Level);

internal sealed record FunctionList(string StatementText, IReadOnlyList<FunctionEntity> Functions)
    : Entity(StatementText);

/// <param name="Type">SCALAR, AGGREGATE or TABLE.</param>
internal sealed record FunctionEntity(string Name, string Type, string Category);

internal sealed record FunctionDescriptionEntity(
    string StatementText,
    string Name,
    string Description,
    string Author,
    string Version,
    string Path,
    IReadOnlyList<FunctionForm> Functions,
    string Type) : Entity(StatementText);

internal sealed record FunctionForm(
    IReadOnlyList<FunctionArgument> Arguments,
    string ReturnType,
    string Description,
    IReadOnlyList<string> ArgumentTypes);

internal sealed record FunctionArgument(string Name, string Type, string Description, bool IsVariadic);

internal sealed record TypeList(string StatementText, IReadOnlyDictionary<string, SchemaInfo> Types)
    : Entity(StatementText);

internal sealed record VariableList(string StatementText, IReadOnlyList<VariableEntity> Variables)
    : Entity(StatementText);

internal sealed record VariableEntity(string Name, string Value);

internal sealed record AssertedTopic(string StatementText, string TopicName, bool Exists) : Entity(StatementText);

internal sealed record AssertedSchema(string StatementText, string? Subject, int? Id, bool Exists)
    : Entity(StatementText);
