using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using Milena.Sql.Execution;
using Milena.Sql.Formats;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Captured;
using Milena.Sql.PullQueries;
using Milena.Sql.Types;

namespace Milena.Sql.Server.Commands;

/// <summary>
/// The result of resolving a statement when it was accepted: its columns, formats, schemas, topic and query ID. Later
/// versions replay this plan, even if they would resolve the statement differently.
/// </summary>
/// <remarks>
/// The plan is stored in a header of the statement's record, because ksqlDB refuses unknown JSON members. New members
/// must be optional: the plans of all earlier versions must stay readable.
/// </remarks>
/// <param name="Change">
/// The kind of change: source, alter, query, view, replace, drop, terminate, pause, resume, type, drop-type or setting.
/// "replace" is a query with <see cref="AddQuery.KeepsColumns"/>. An older node would give that query different
/// columns, so it has a separate kind, which an older node rejects while it keeps running the replaced query. For the
/// same reason, "query" and "replace" get the suffix <see cref="ExactLiterals"/> if the query contains a literal that
/// older versions typed differently.
/// </param>
/// <param name="Sink">The source that the statement creates, or that its query writes to.</param>
/// <param name="Begins">
/// For topics that a query reads from their end: the end offset of each partition when the statement was accepted.
/// </param>
/// <param name="Topics">
/// The IDs of the topics in <paramref name="Begins"/> or, for a drop, the ID of the topic to delete.
/// </param>
/// <param name="Expected">The columns of the streams and tables that the query was planned for.</param>
/// <param name="MovesStreams">
/// Whether joins repartition streams to match tables. In plans of the first version, they repartition tables to match
/// streams.
/// </param>
/// <param name="BindsAll">See <see cref="AddQuery.BindsAll"/>.</param>
/// <param name="ExactNumbers">
/// False in plans written by older versions, whose queries keep the old numeric semantics. See
/// <see cref="ApplyLegacyNumberRules"/>.
/// </param>
/// <param name="IsPaused">
/// See <see cref="AddQuery.IsPaused"/>. Older nodes never see this flag, because only mirrors set it and a cluster with
/// older nodes has no mirrors.
/// </param>
/// <param name="Groups">
/// See <see cref="PauseOrResume.NewGroups"/>. If set, the kind is <see cref="ResumeInNewGroups"/>. An older node does
/// not know that kind and waits, which keeps it from running the query a second time in a different consumer group.
/// </param>
/// <param name="View">Null unless the kind is "view".</param>
/// <param name="Logs">See <see cref="AddQuery.Logs"/>.</param>
/// <param name="Recovery">
/// Null unless the kind is "recover". An older node waits there and keeps running the query, which holds a rebuild back
/// until that node is upgraded.
/// </param>
/// <param name="Owner">See <see cref="Plan.Owner"/>. Older nodes ignore it.</param>
/// <param name="Edits">Null unless the kind is "edit".</param>
/// <param name="Bindings">
/// See <see cref="ViewQuery.Bindings"/>. If set, the kind is <see cref="BoundView"/>, at which an older node waits.
/// </param>
/// <param name="CapturedTypes">Null unless the kind is <see cref="CapturedTable"/>.</param>
/// <param name="PrunesColumns">
/// See <see cref="Repartitioning.ReadColumns"/>. Older nodes ignore it, and write whole rows in the same format.
/// </param>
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
    bool MovesStreams = false,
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

    private const string ExactLiterals = "-with-exact-literals";
    private const string ResumeInNewGroups = "resume-in-new-groups";
    private const string BoundView = "bound-view";

    // An older node would run this query with repartition topics, so it must not know its kind.
    private const string SingleTaskQuery = "single-task-query";

    // An older node would misread the records of these sources, so it must not know their kinds.
    private const string EncodedSource = "source-with-encodings";
    private const string CapturedTable = "captured-table";

    public static byte[] Write(Change change) => JsonSerializer.SerializeToUtf8Bytes(
        FromChange(change) with { Owner = change.Owner }, SavedPlanJson.Default.SavedPlan);

    /// <param name="statement">The statement that the plan was made for. The query is taken from it.</param>
    /// <exception cref="JsonException">The plan is unreadable.</exception>
    /// <exception cref="LaterVersionException">A later version has written it.</exception>
    public static Change Read(byte[] json, Statement statement)
    {
        var plan = JsonSerializer.Deserialize(json, SavedPlanJson.Default.SavedPlan)!;
        Change change = (plan.Change, statement) switch
        {
            ("source" or EncodedSource, _) => new AddSource(plan.Sink!.ToSource(statement.Text), plan.OrReplace),
            (CapturedTable, _) => new AddSource(
                CapturedTables.RestoreExactTypes(plan.Sink!.ToSource(statement.Text), plan.CapturedTypes!),
                plan.OrReplace),
            ("query" or "replace" or $"query{ExactLiterals}" or $"replace{ExactLiterals}", CreateAs create) =>
                plan.ToAddQuery(create.Query, statement.Text),
            ("query" or $"query{ExactLiterals}", InsertInto insert) => plan.ToAddQuery(insert.Query, statement.Text),
            (SingleTaskQuery, CreateAs create) => plan.ToAddQuery(create.Query, statement.Text),
            (SingleTaskQuery, InsertInto insert) => plan.ToAddQuery(insert.Query, statement.Text),
            ("view" or BoundView, _) =>
                plan.WithBindings(plan.View!.ToChange(plan.ToAddQuery(QueryPlanner.SelectStar, plan.View.Statement))),
            ("edit", _) => new EditCatalog([.. plan.Edits!.Select(edit => edit.ToEdit())]),
            ("alter", _) => new AlterColumns(plan.Sink!.ToSource(statement.Text)),
            ("pause" or "resume" or ResumeInNewGroups, _) =>
                new PauseOrResume(plan.Id, plan.Change == "pause") { NewGroups = plan.Groups },
            ("recover", _) => plan.Recovery!.ToChange(plan.Id!, plan.Logs!),
            ("setting", _) => new ChangeSetting(plan.Name!, plan.Value!),
            ("drop", _) => new RemoveSource(
                plan.Name!,
                plan.IsTable,
                plan.DeletesTopic,
                plan.Topics?.Select(topic => ((string, Guid)?)(topic.Key, topic.Value)).FirstOrDefault()),
            ("terminate", _) => new EndQuery(plan.Id),
            ("type", _) => new AddType(plan.Name!, SavedSource.ParseType(plan.Type!)),
            ("drop-type", _) => new RemoveType(plan.Name!),
            ("query" or "replace", _) =>
                throw new SqlException("The plan is that of a query, and the statement has none."),
            _ => throw new LaterVersionException(plan.Change),
        };
        return change with { Owner = plan.Owner };
    }

    /// <summary>The first release that can read the plan of a change.</summary>
    /// <returns>Null for the plans at which no release halts.</returns>
    public static short? FindRequiredRelease(Change change) => change switch
    {
        EditCatalog or AddQuery { View.Query.Bindings: not null } => Model.ReleaseLevels.Release05,
        RecoverQuery or AddQuery { Repartitioning: Repartitioning.SingleTask } => Model.ReleaseLevels.Release05,
        AddQuery { View.Version: > SavedView.FirstVersion } => Model.ReleaseLevels.Release05,
        AddSource add when add.Source.IsCaptured || HasEncodings(add.Source) => Model.ReleaseLevels.Release05,
        AddQuery { View: not null } or PauseOrResume { NewGroups: not null } => Model.ReleaseLevels.Release04,
        _ => null,
    };

    private static bool HasEncodings(Source source) =>
        source.KeySchema.Encodings is not null || source.ValueSchema.Encodings is not null;

    private static SavedPlan FromChange(Change change) => change switch
    {
        AddSource { Source.IsCaptured: true } add => new SavedPlan(
            CapturedTable,
            Sink: SavedSource.Of(add.Source),
            OrReplace: add.OrReplace,
            CapturedTypes: CapturedTables.FormatExactTypes(add.Source)),
        AddSource add when HasEncodings(add.Source) =>
            new SavedPlan(EncodedSource, Sink: SavedSource.Of(add.Source), OrReplace: add.OrReplace),
        AddSource add => new SavedPlan("source", Sink: SavedSource.Of(add.Source), OrReplace: add.OrReplace),
        AddQuery add => FromAddQuery(add),
        EditCatalog edit => new SavedPlan("edit", Edits: [.. edit.Edits.Select(SavedEdit.Of)]),
        RemoveSource remove => FromRemoveSource(remove),
        AlterColumns alter => new SavedPlan("alter", Sink: SavedSource.Of(alter.Source)),
        PauseOrResume { NewGroups: { } groups } resume => new SavedPlan(ResumeInNewGroups, resume.Id, Groups: groups),
        PauseOrResume pause => new SavedPlan(pause.IsPaused ? "pause" : "resume", pause.Id),
        RecoverQuery step => new SavedPlan("recover", step.Id, Logs: step.Logs, Recovery: SavedRecovery.Of(step)),
        ChangeSetting setting => new SavedPlan("setting", Name: setting.Name, Value: setting.Value),
        EndQuery end => new SavedPlan("terminate", end.Id),
        AddType add => new SavedPlan("type", Name: add.Name, Type: add.Type.ToString()),
        RemoveType remove => new SavedPlan("drop-type", Name: remove.Name),
        _ => throw new InvalidOperationException($"A {change.GetType().Name} cannot be saved."),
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
        MovesStreams = add.MovesStreams,
        BindsAll = true,
        ExactNumbers = true,
        IsPaused = add.IsPaused,
        PrunesColumns = add.Repartitioning == Repartitioning.ReadColumns,
    };

    private static string GetChangeKind(AddQuery add)
    {
        if (add.View is not null)
        {
            return add.View.Query.Bindings is null ? "view" : BoundView;
        }

        if (add.Repartitioning == Repartitioning.SingleTask)
        {
            return SingleTaskQuery;
        }

        var kind = add.KeepsColumns ? "replace" : "query";
        return HasExactLiterals(add.Query) ? kind + ExactLiterals : kind;
    }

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

    /// <summary>
    /// Rewrites an expression to the semantics of older versions, in which -2147483648 was a BIGINT and decimals were
    /// rounded to 28 digits.
    /// </summary>
    /// <remarks>
    /// The old types must be preserved, because the query's state is stored with them and downstream queries may still
    /// run on older nodes.
    /// </remarks>
    private static Expression? ApplyLegacyNumberRules(Expression part) => part switch
    {
        Binary binary => new Binary(
            binary.Operator, binary.Left.Replace(ApplyLegacyNumberRules), binary.Right.Replace(ApplyLegacyNumberRules))
        {
            IsRounded = true,
        },
        Literal { Value: int.MinValue } => new Literal((long)int.MinValue),
        Literal { Value: WideDecimal wide } =>
            new Literal(decimal.Parse(wide.ToString(), CultureInfo.InvariantCulture)),
        _ => null,
    };

    private static bool HasExactLiterals(Query query)
    {
        var found = false;
        query.Replace(part =>
        {
            found |= part is Literal { Value: int.MinValue or long.MinValue or WideDecimal };
            return null;
        });
        return found;
    }

    private AddQuery WithBindings(AddQuery add) =>
        add with { View = add.View! with { Query = add.View.Query with { Bindings = Bindings } } };

    private Guid? FindTopicId(string topic) => Topics is not null && Topics.TryGetValue(topic, out var id) ? id : null;

    private Repartitioning GetRepartitioning() => this switch
    {
        { Change: SingleTaskQuery } => Repartitioning.SingleTask,
        { PrunesColumns: true } => Repartitioning.ReadColumns,
        _ => Repartitioning.AllColumns,
    };

    private AddQuery ToAddQuery(Query query, string text)
    {
        if (!ExactNumbers)
        {
            query = query.Replace(ApplyLegacyNumberRules);
        }

        var sink = Sink!.ToSource(CreatesSink ? text : "");
        var settings = new SqlSettings(Settings ?? new Dictionary<string, string>());
        return new AddQuery(Id, query, sink, CreatesSink, OrReplace, settings)
        {
            Begins = Begins?.ToDictionary(
                topic => topic.Key, topic => new TopicStart(topic.Value, FindTopicId(topic.Key))),
            Logs = Logs,
            Expected = Expected,
            MovesStreams = MovesStreams,
            Repartitioning = GetRepartitioning(),
            BindsAll = BindsAll,
            IsPaused = IsPaused,
            KeepsColumns = Change.StartsWith("replace", StringComparison.Ordinal),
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
