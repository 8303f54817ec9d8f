using Milena.Sql.Execution;
using Milena.Sql.Formats;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Types;
using Milena.Sql.Types;
using Milena.Sql.Views;

namespace Milena.Sql.Server.Commands;

/// <summary>The part of a <see cref="SavedPlan"/> that describes a query run by the view planner.</summary>
/// <param name="Version">The <see cref="SavedView.Version"/> of the planner that created the view.</param>
/// <param name="Statement">
/// The full statement. The command record itself holds only a placeholder; see
/// <see cref="Command.PlaceholderFor(Source)"/>.
/// </param>
/// <param name="Dialect">postgres or ksql.</param>
/// <param name="ExactTypes">The PostgreSQL types of all columns; null if they are the same as the record types.</param>
/// <param name="TopicId">Only <see cref="Migrations.OldPlans"/> reads it.</param>
internal sealed record SavedViewQuery(
    int Version,
    string Statement,
    string Dialect,
    string Query,
    string TimeZone,
    string SearchPath,
    IReadOnlyList<string> Sources,
    IReadOnlyDictionary<string, int> Partitions,
    bool IsMaterializedView = false,
    bool MovesKeys = false,
    long? GraceMs = null,
    IReadOnlyList<string>? ExactTypes = null,
    Guid? TopicId = null,
    bool IsParallel = false,
    long? IdleTimeoutMs = null,
    bool IsPostgresTable = false,
    bool HasAdoptedTopic = false)
{
    private const string Postgres = "postgres";

    public static SavedViewQuery Of(SavedView view, Source sink) => new(
        SavedView.Version,
        sink.Text,
        view.Query.IsPostgres ? Postgres : "ksql",
        view.Query.Text,
        view.Query.TimeZone,
        view.Query.SearchPath,
        view.Sources,
        view.Partitions,
        sink.View is not null,
        view.MovesKeys,
        (long?)view.Grace?.TotalMilliseconds,
        sink.Exact?.Keys.Concat(sink.Exact.Values).Select(column => FormatType(column.Type)).ToList(),
        TopicId: null,
        view.Layout == ViewLayout.Parallel,
        (long?)view.IdleTimeout?.TotalMilliseconds,
        sink.IsPostgresTable,
        sink.HasAdoptedTopic);

    /// <param name="query">The change built from the plan members that all kinds of query share.</param>
    /// <exception cref="LaterVersionException">A newer version of the view planner created the view.</exception>
    public AddQuery ToChange(AddQuery query, IReadOnlyList<NameBinding>? bindings)
    {
        if (Version > SavedView.Version)
        {
            throw new LaterVersionException($"view, version {Version}");
        }

        var sink = query.Sink;
        var exactColumns = ParseExactColumns(sink);
        var text = new ViewQuery(Query, Dialect == Postgres)
        {
            TimeZone = TimeZone,
            SearchPath = SearchPath,
            Bindings = bindings,
        };
        var grace = GraceMs is { } ms ? TimeSpan.FromMilliseconds(ms) : (TimeSpan?)null;
        return query with
        {
            View = new SavedView(text, grace, MovesKeys, Partitions, Sources)
            {
                Layout = IsParallel ? ViewLayout.Parallel : ViewLayout.SingleTask,
                IdleTimeout = IdleTimeoutMs is { } idleMs ? TimeSpan.FromMilliseconds(idleMs) : null,
            },
            Sink = sink with
            {
                IsMaintained = true,
                IsPostgresTable = IsPostgresTable,
                HasAdoptedTopic = HasAdoptedTopic,
                View = IsMaterializedView ? new ViewDefinition(Query) : null,
                Exact = exactColumns,
            },
        };
    }

    private ExactColumns? ParseExactColumns(Source sink)
    {
        if (ExactTypes is null)
        {
            return null;
        }

        var columns = ExactTypes
            .Zip(sink.Keys.Concat(sink.Values), (type, column) => new Column(column.Name, ParseType(type)))
            .ToList();
        return new ExactColumns(columns[..sink.Keys.Count], columns[sink.Keys.Count..], PostgresViews.Instance);
    }

    /// <summary>Formats a type in ksqlDB syntax. PostgreSQL-only types are written as names in backticks.</summary>
    public static string FormatType(SqlType type) => type switch
    {
        ArrayType array => $"ARRAY<{FormatType(array.Item)}>",
        StructType structType => $"STRUCT<{string.Join(", ", structType.Fields.Select(field => $"`{field.Name}` {FormatType(field.Type)}"))}>",
        _ when PgTypes.Find(type.ToString()) == type => $"`{type}`",
        _ => type.ToString(),
    };

    public static SqlType ParseType(string text)
    {
        var postgresTypes = new Dictionary<string, SqlType>();
        foreach (var token in Lexer.Scan(text))
        {
            if (token.Kind == TokenKind.QuotedName && PgTypes.Find(token.Text) is { } type)
            {
                postgresTypes.TryAdd(token.Text, type);
            }
        }

        return SavedSource.ParseType(text, postgresTypes);
    }
}
