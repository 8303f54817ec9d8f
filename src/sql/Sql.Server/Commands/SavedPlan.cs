using System.Text.Json;
using System.Text.Json.Serialization;
using Milena.Sql.Execution;
using Milena.Sql.Formats;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Captured;
using Milena.Sql.PullQueries;
using Milena.Sql.Server.Migrations;
using Milena.Sql.Types;

namespace Milena.Sql.Server.Commands;

/// <summary>
/// The result of resolving a statement when it was accepted: its columns, formats, schemas, topic and query ID. Later
/// versions replay this plan, even if they would resolve the statement differently.
/// </summary>
/// <remarks>
/// The plan is stored in a header of the statement's record, because ksqlDB refuses unknown JSON members. New members
/// must be optional. <see cref="OldPlans"/> converts the plans that lack one, or have another form.
/// </remarks>
/// <param name="Change">
/// The kind of change. A node waits at a kind that it does not know. "replace" is a query with
/// <see cref="AddQuery.KeepsRepartitionColumns"/>.
/// </param>
/// <param name="Sink">The source that the statement creates, or that its query writes to.</param>
/// <param name="Begins">
/// For topics that a query reads from their end: the end offset of each partition when the statement was accepted.
/// </param>
/// <param name="Topics">
/// The IDs of the topics in <paramref name="Begins"/> or, for a drop, the ID of the topic to delete.
/// </param>
/// <param name="Expected">The columns of the streams and tables that the query was planned for.</param>
/// <param name="AlignsStreamToTable">See <see cref="AddQuery.AlignsStreamToTable"/>.</param>
/// <param name="BindsAll">True for every new query. Only <see cref="OldPlans"/> reads it.</param>
/// <param name="ExactNumbers">As <paramref name="BindsAll"/>.</param>
/// <param name="IsPaused">See <see cref="AddQuery.IsPaused"/>.</param>
/// <param name="Groups">See <see cref="PauseOrResume.NewGroups"/>.</param>
/// <param name="View">Null unless the kind is "view".</param>
/// <param name="Logs">See <see cref="AddQuery.Logs"/>.</param>
/// <param name="Recovery">Null unless the kind is "recover".</param>
/// <param name="Owner">See <see cref="Plan.Owner"/>.</param>
/// <param name="Edits">Null unless the kind is "edit".</param>
/// <param name="Bindings">See <see cref="ViewQuery.Bindings"/>.</param>
/// <param name="CapturedTypes">Null unless the kind is "captured-table".</param>
/// <param name="PrunesColumns">See <see cref="Repartitioning.ReadColumns"/>.</param>
internal sealed record SavedPlan(
    [property: JsonRequired] string Change,
    string? Id = null,
    SavedSource? Sink = null,
    bool CreatesSink = false,
    bool OrReplace = false,
    IReadOnlyDictionary<string, string>? Settings = null,
    IReadOnlyDictionary<string, IReadOnlyList<long>>? Begins = null,
    string? Name = null,
    bool IsTable = false,
    bool DeletesTopic = false,
    string? Type = null,
    string? Value = null,
    IReadOnlyDictionary<string, Guid>? Topics = null,
    IReadOnlyDictionary<string, string>? Expected = null,
    [property: JsonPropertyName("movesStreams")] bool AlignsStreamToTable = false,
    bool BindsAll = false,
    bool ExactNumbers = false,
    bool IsPaused = false,
    IReadOnlyDictionary<string, string>? Groups = null,
    SavedViewQuery? View = null,
    IReadOnlyDictionary<string, LogMark>? Logs = null,
    SavedRecovery? Recovery = null,
    string? Owner = null,
    IReadOnlyList<SavedEdit>? Edits = null,
    IReadOnlyList<NameBinding>? Bindings = null,
    IReadOnlyList<string?>? CapturedTypes = null,
    bool PrunesColumns = false)
{
    /// <summary>The name of the record header that holds the plan.</summary>
    public const string Header = "milena.plan";

    private const string SingleTaskQuery = "single-task-query";
    private const string CapturedTable = "captured-table";

    public static byte[] Write(Change change) => Serialize(FromChange(change) with { Owner = change.Owner });

    /// <summary>Copies the plan of a query for a mirror. All else stays as saved, because the state fits it.</summary>
    public static byte[] CopyPaused(byte[] json, string id, string? owner) =>
        Serialize(Deserialize(json) with { Id = id, IsPaused = true, Owner = owner });

    /// <param name="statement">The statement that the plan was made for. The query is taken from it.</param>
    /// <param name="engine">Has applied all earlier statements.</param>
    /// <exception cref="JsonException">The plan is unreadable.</exception>
    /// <exception cref="LaterVersionException">A later version has written it.</exception>
    public static Change Read(byte[] json, Statement statement, Engine engine)
    {
        var plan = OldPlans.ConvertKind(Deserialize(json));
        var change = plan.ToChange(statement) with { Owner = plan.Owner };
        return change is AddQuery query ? new OldPlans(engine).ConvertQuery(query, plan) : change;
    }

    private static byte[] Serialize(SavedPlan plan) =>
        JsonSerializer.SerializeToUtf8Bytes(plan, SavedPlanJson.Default.SavedPlan);

    private static SavedPlan Deserialize(byte[] json) =>
        JsonSerializer.Deserialize(json, SavedPlanJson.Default.SavedPlan)!;

    private static SavedPlan FromChange(Change change) => change switch
    {
        AddSource { Source.IsCaptured: true } add => new SavedPlan(
            CapturedTable,
            Sink: SavedSource.Of(add.Source),
            OrReplace: add.OrReplace,
            CapturedTypes: CapturedTables.FormatExactTypes(add.Source)),
        AddSource add => new SavedPlan("source", Sink: SavedSource.Of(add.Source), OrReplace: add.OrReplace),
        AddQuery add => FromAddQuery(add),
        EditCatalog edit => new SavedPlan("edit", Edits: [.. edit.Edits.Select(SavedEdit.Of)]),
        RemoveSource remove => FromRemoveSource(remove),
        AlterColumns alter => new SavedPlan("alter", Sink: SavedSource.Of(alter.Source)),
        PauseOrResume pause => new SavedPlan(pause.IsPaused ? "pause" : "resume", pause.Id, Groups: pause.NewGroups),
        RecoverQuery step => new SavedPlan("recover", step.Id, Logs: step.Logs, Recovery: SavedRecovery.Of(step)),
        ChangeSetting setting => new SavedPlan("setting", Name: setting.Name, Value: setting.Value),
        EndQuery end => new SavedPlan("terminate", end.Id),
        AddType add => new SavedPlan("type", Name: add.Name, Type: add.Type.ToString()),
        RemoveType remove => new SavedPlan("drop-type", Name: remove.Name),
    };

    private static SavedPlan FromAddQuery(AddQuery add) => new(
        GetChangeKind(add),
        add.Id,
        SavedSource.Of(add.Sink),
        add.CreatesSink,
        add.OrReplace,
        add.Settings.All,
        add.Begins?.ToDictionary(topic => topic.Key, topic => topic.Value.Offsets))
    {
        View = add.View is null ? null : SavedViewQuery.Of(add.View, add.Sink),
        Topics = add.Begins?.Where(topic => topic.Value.Id is not null)
            .ToDictionary(topic => topic.Key, topic => topic.Value.Id!.Value),
        Bindings = add.View?.Query.Bindings,
        Logs = add.Logs,
        Expected = add.Expected,
        AlignsStreamToTable = add.AlignsStreamToTable,
        BindsAll = true,
        ExactNumbers = true,
        IsPaused = add.IsPaused,
        PrunesColumns = add.Repartitioning == Repartitioning.ReadColumns,
    };

    private static string GetChangeKind(AddQuery add) => add switch
    {
        { View: not null } => "view",
        { Repartitioning: Repartitioning.SingleTask } => SingleTaskQuery,
        { KeepsRepartitionColumns: true } => "replace",
        _ => "query",
    };

    private static SavedPlan FromRemoveSource(RemoveSource remove)
    {
        var plan = new SavedPlan("drop", Name: remove.Name, IsTable: remove.IsTable, DeletesTopic: remove.DeletesTopic);
        if (remove.Topic is null)
        {
            return plan;
        }

        var (topic, id) = remove.Topic.Value;
        return plan with { Topics = new Dictionary<string, Guid> { [topic] = id } };
    }

    private static Query GetQuery(Statement statement) => statement switch
    {
        CreateAs create => create.Query,
        InsertInto insert => insert.Query,
        _ => throw new SqlException("The plan is that of a query, and the statement has none."),
    };

    private Change ToChange(Statement statement) => Change switch
    {
        "source" => new AddSource(Sink!.ToSource(statement.Text), OrReplace),
        CapturedTable =>
            new AddSource(CapturedTables.RestoreExactTypes(Sink!.ToSource(statement.Text), CapturedTypes!), OrReplace),
        "query" or "replace" or SingleTaskQuery => ToAddQuery(GetQuery(statement), statement.Text),
        "view" => View!.ToChange(ToAddQuery(QueryPlanner.SelectStar, View.Statement), Bindings),
        "edit" => new EditCatalog([.. Edits!.Select(edit => edit.ToEdit())]),
        "alter" => new AlterColumns(Sink!.ToSource(statement.Text)),
        "pause" or "resume" => new PauseOrResume(Id, Change == "pause") { NewGroups = Groups },
        "recover" => Recovery!.ToChange(Id!, Logs!),
        "setting" => new ChangeSetting(Name!, Value!),
        "drop" => new RemoveSource(
            Name!,
            IsTable,
            DeletesTopic,
            Topics?.Select(topic => ((string, Guid)?)(topic.Key, topic.Value)).FirstOrDefault()),
        "terminate" => new EndQuery(Id),
        "type" => new AddType(Name!, SavedSource.ParseType(Type!)),
        "drop-type" => new RemoveType(Name!),
        _ => throw new LaterVersionException(Change),
    };

    private Guid? FindTopicId(string topic) => Topics is not null && Topics.TryGetValue(topic, out var id) ? id : null;

    private Repartitioning GetRepartitioning() => this switch
    {
        { Change: SingleTaskQuery } => Repartitioning.SingleTask,
        { PrunesColumns: true } => Repartitioning.ReadColumns,
        _ => Repartitioning.AllColumns,
    };

    private AddQuery ToAddQuery(Query query, string text)
    {
        var sink = Sink!.ToSource(CreatesSink ? text : "");
        var settings = new SqlSettings(Settings ?? new Dictionary<string, string>());
        return new AddQuery(Id, query, sink, CreatesSink, OrReplace, settings)
        {
            Begins = Begins?.ToDictionary(
                topic => topic.Key, topic => new TopicStart(topic.Value, FindTopicId(topic.Key))),
            Logs = Logs,
            Expected = Expected,
            AlignsStreamToTable = AlignsStreamToTable,
            Repartitioning = GetRepartitioning(),
            IsPaused = IsPaused,
            KeepsRepartitionColumns = Change == "replace",
        };
    }
}

/// <summary>Thrown when a command was written by a newer version and this node cannot interpret its plan.</summary>
internal sealed class LaterVersionException(string kind)
    : Exception($"The plan of the statement is of a kind that this version does not know: {kind}. Update this node.");

/// <summary>A column with its type in SQL syntax.</summary>
/// <param name="Header">The record header that the column is read from.</param>
internal sealed record SavedColumn(string Name, string Type, string? Header = null);

internal sealed record SavedSchema(
    int? Id,
    string? Name,
    string? Nulls,
    int? Version = null,
    IReadOnlyDictionary<string, string>? Encodings = null,
    string? ConnectSchema = null,
    IReadOnlyList<string>? UncheckedPaths = null);

/// <param name="AdvanceMs">The advance of hopping windows; for other windows, their size.</param>
internal sealed record SavedWindow(string Kind, long SizeMs, long AdvanceMs, long? RetentionMs, long? GraceMs);

/// <summary>A stream or table in a <see cref="SavedPlan"/>.</summary>
internal sealed record SavedSource(
    string Name,
    bool IsTable,
    string Topic,
    IReadOnlyList<SavedColumn> Keys,
    IReadOnlyList<SavedColumn> Values,
    string KeyFormat,
    string ValueFormat,
    string? KeyDelimiter = null,
    string? ValueDelimiter = null,
    bool? WrapsSingleValue = null,
    SavedWindow? Window = null,
    IReadOnlyList<SavedColumn>? Headers = null,
    string? TimeColumn = null,
    string? TimeFormat = null,
    bool IsReadOnly = false,
    SavedSchema? KeySchema = null,
    SavedSchema? ValueSchema = null)
{
    private static readonly Dictionary<string, SqlType> NoTypes = [];

    public static SavedSource Of(Source source) => new(
        source.Name,
        source.IsTable,
        source.Topic,
        [.. source.Keys.Select(Of)],
        [.. source.Values.Select(Of)],
        source.KeyFormat,
        source.ValueFormat,
        source.KeyDelimiter,
        source.ValueDelimiter,
        source.WrapsSingleValue,
        ToSavedWindow(source.Window),
        [.. source.Headers.Select(header => Of(header.Column) with { Header = header.Header })],
        source.TimeColumn,
        source.TimeFormat,
        source.IsReadOnly,
        Of(source.KeySchema),
        Of(source.ValueSchema));

    /// <param name="text">The statement that created the stream or table.</param>
    public Source ToSource(string text) =>
        new(Name, IsTable, Topic, [.. Keys.Select(ToColumn)], [.. Values.Select(ToColumn)])
        {
            KeyFormat = KeyFormat,
            ValueFormat = ValueFormat,
            KeyDelimiter = KeyDelimiter ?? ",",
            ValueDelimiter = ValueDelimiter ?? ",",
            WrapsSingleValue = WrapsSingleValue ?? true,
            Window = Window is null ? null : ToWindowClause(Window),
            Headers = [.. (Headers ?? []).Select(header => (ToColumn(header), header.Header))],
            TimeColumn = TimeColumn,
            TimeFormat = TimeFormat,
            IsReadOnly = IsReadOnly,
            KeySchema = ToSchemaSettings(KeySchema),
            ValueSchema = ToSchemaSettings(ValueSchema),
            Text = text,
        };

    /// <summary>Parses a type in SQL syntax.</summary>
    /// <param name="named">Additional type names that the text may use.</param>
    public static SqlType ParseType(string text, IReadOnlyDictionary<string, SqlType>? named = null) =>
        ((CreateType)Parser.Parse($"CREATE TYPE t AS {text};", named ?? NoTypes)[0]).Type;

    private static SavedWindow? ToSavedWindow(WindowClause? window)
    {
        if (window is null)
        {
            return null;
        }

        var retentionMs = (long?)window.Retention?.TotalMilliseconds;
        var graceMs = (long?)window.Grace?.TotalMilliseconds;
        return new SavedWindow(
            window.Kind, ToMilliseconds(window.Size), ToMilliseconds(window.Advance), retentionMs, graceMs);
    }

    private static WindowClause ToWindowClause(SavedWindow window) => new(
        window.Kind,
        TimeSpan.FromMilliseconds(window.SizeMs),
        TimeSpan.FromMilliseconds(window.AdvanceMs),
        ToTimeSpan(window.RetentionMs),
        ToTimeSpan(window.GraceMs));

    private static SavedColumn Of(Column column) => new(column.Name, column.Type.ToString());

    private static SavedSchema Of(SchemaSettings schema) => new(
        schema.Id,
        schema.Name,
        schema.Nulls,
        schema.Version,
        schema.Encodings,
        schema.ConnectSchema,
        schema.UncheckedPaths);

    private static SchemaSettings ToSchemaSettings(SavedSchema? schema) =>
        new(schema?.Id, schema?.Name, schema?.Nulls)
        {
            Version = schema?.Version,
            Encodings = schema?.Encodings,
            ConnectSchema = schema?.ConnectSchema,
            UncheckedPaths = schema?.UncheckedPaths,
        };

    private static Column ToColumn(SavedColumn column) => new(column.Name, ParseType(column.Type));

    private static long ToMilliseconds(TimeSpan time) => (long)time.TotalMilliseconds;

    private static TimeSpan? ToTimeSpan(long? ms) => ms is { } value ? TimeSpan.FromMilliseconds(value) : null;
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault)]
[JsonSerializable(typeof(SavedPlan))]
internal sealed partial class SavedPlanJson : JsonSerializerContext;
