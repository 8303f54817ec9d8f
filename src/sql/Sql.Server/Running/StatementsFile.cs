using System.Security.Cryptography;
using System.Text;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Platform.Text;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Server.Migrations;
using Milena.Sql.Server.Recovery;
using Milena.Sql.Views;

namespace Milena.Sql.Server.Running;

/// <summary>Runs the statements of a file instead of statements from users (<c>ksql.queries.file</c>).</summary>
/// <remarks>
/// Nodes with the same file share its queries, because query ids are derived from the positions of the statements.
/// After a restart, a query continues where it stopped.
/// </remarks>
internal sealed partial class StatementsFile(
    string path, Engine engine, ClusterHost host, MilenaClient client, SqlOptions options, ILogger logger)
{
    private static readonly TimeSpan RetryBackoff = TimeSpan.FromSeconds(1);

    private readonly Dictionary<string, string> _settings = [];
    private readonly Dictionary<string, string> _variables = [];

    /// <exception cref="SqlException">
    /// A statement is invalid, or is not allowed in a file. The statements before it are applied.
    /// </exception>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public async Task RunAsync(CancellationToken cancellation)
    {
        var file = await ReadFileAsync(cancellation);
        var number = 0;
        var end = 0;
        foreach (var text in StatementTexts.Split(file))
        {
            var start = file.IndexOf(text, end, StringComparison.Ordinal);
            var leadingCommentLength = text.Length - Comments.Sql.Blank(text).TrimStart().Length;
            end = start + text.Length;
            try
            {
                foreach (var statement in engine.Parse(
                    StatementTexts.Substitute(text[leadingCommentLength..], _variables)))
                {
                    await ExecuteStatementAsync(statement, number, cancellation);
                }
            }
            catch (SqlException e)
            {
                throw new SqlException(TextPlace.Of(file, start + leadingCommentLength).Locate(path, e.Message), e);
            }

            number++;
        }
    }

    /// <summary>
    /// Statements from a file are planned again at every start, so a view's id includes a hash of its plan. If the plan
    /// changes, the view gets a new consumer group and does not reuse incompatible state.
    /// </summary>
    /// <param name="partitions">The partition counts that the state depends on.</param>
    public static string CreateViewId(AddQuery query, int number, string version, IEnumerable<int> partitions)
    {
        var view = query.View!;
        var sources = $"{string.Join(' ', query.Expected!.Values)} {string.Join(' ', partitions)}";
        var plan = $"{version} {view.Grace} {view.Query.TimeZone} {sources} {view.Query.Text}";
        var hash = Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(plan)), 0, 4);
        return $"{query.IdAt(number)}_{hash}";
    }

    private async Task<string> ReadFileAsync(CancellationToken cancellation)
    {
        try
        {
            return TextFile.WithLineFeeds(TextFile.Decode(await File.ReadAllBytesAsync(path, cancellation)));
        }
        catch (EncodingException e)
        {
            throw new SqlException($"{path}: {e.Message}", e);
        }
    }

    private async Task ExecuteStatementAsync(Statement statement, int number, CancellationToken cancellation)
    {
        switch (statement)
        {
            case SetProperty { Value: { } value } set:
                _settings[set.Name] = value;
                if (KnownSettings.Session.Check(set.Name) is { } warning)
                {
                    HasNotice(logger, path, warning);
                }

                return;
            case SetProperty unset:
                _settings.Remove(unset.Name);
                return;
            case DefineVariable { Value: { } value } define:
                _variables[define.Name] = value;
                return;
            case DefineVariable undefine:
                _variables.Remove(undefine.Name);
                return;
            case not (CreateSource or CreateAs or CreateView or InsertInto or CreateType):
                throw new SqlException("a file of statements takes CREATE, INSERT INTO … SELECT, SET and DEFINE.");
        }

        await ApplyWithRetriesAsync(statement, number, cancellation);
    }

    private async Task ApplyWithRetriesAsync(Statement statement, int number, CancellationToken cancellation)
    {
        while (true)
        {
            try
            {
                // A file is planned again at each start, so a server's new default would change its existing queries.
                var settings = engine.Settings.With(SqlSettings.SingleTask, null).With(_settings);
                QueryOptions.Check(statement, settings, engine.Catalog);
                var change = engine.Prepare(statement, settings);
                if (change is AddQuery query)
                {
                    change = await AssignIdAndStartOffsetsAsync(query, number, cancellation);
                }

                if (change is not null)
                {
                    engine.Apply(change, number, statement.Text);
                }

                return;
            }
            catch (Exception e) when (FailureClassifier.IsTransient(e))
            {
                Waiting(logger, number + 1, path, e.Message);
                await Task.Delay(RetryBackoff, cancellation);
            }
        }
    }

    private async Task<AddQuery> AssignIdAndStartOffsetsAsync(
        AddQuery query, int number, CancellationToken cancellation)
    {
        var views = new ViewTopics(client);
        Guid? sinkId = null;
        if (query.View is not null)
        {
            query = await OldViews.FindInFileAsync(query, number, engine, client.Admin, options, cancellation)
                ?? WithViewId(query, number);
            sinkId = await views.FindTopicIdAsync(query.Sink.Topic, cancellation);
        }

        query = await host.AssignIdAndStartOffsetsAsync(query, number, cancellation);
        query = await views.AssignStartOffsetsAsync(query, cancellation);
        return StartOffsets.MarkTopicIds(query, query.SourceNames.Select(engine.Find), sinkId);
    }

    private static AddQuery WithViewId(AddQuery query, int number)
    {
        var view = query.View!;
        var version = view.Layout == ViewLayout.Parallel ? $"{SavedView.Version} parallel" : $"{SavedView.Version}";
        var takesAnyPartitions = view is { Layout: ViewLayout.SingleTask, Grace: null };
        var id = CreateViewId(query, number, version, takesAnyPartitions ? [] : view.Partitions.Values);
        return query with { Id = id };
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "{File}: {Notice}")]
    private static partial void HasNotice(ILogger log, string file, string notice);

    [LoggerMessage(
        Level = LogLevel.Warning, Message = "SQL statement {Number} of {File} waits, and is tried again: {Reason}")]
    private static partial void Waiting(ILogger log, int number, string file, string reason);
}
