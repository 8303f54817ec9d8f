using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Http;
using Milena.Security;
using Milena.Sql.Execution;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Api;

/// <summary>
/// Handles <c>POST /ksql/terminate</c>, which terminates all queries and drops all streams and tables. The servers keep
/// running and accept new statements.
/// </summary>
internal static class TerminateEndpoint
{
    private static readonly TimeSpan PatternTimeout = TimeSpan.FromMilliseconds(100);

    public static async Task HandleAsync(HttpContext context, SqlNode node)
    {
        var request = await TerminateRequest.ReadAsync(context);
        List<Regex> patterns;
        try
        {
            patterns =
            [
                .. (request.Topics ?? [])
                    .Select(pattern => new Regex($"^(?:{pattern})$", RegexOptions.None, PatternTimeout)),
            ];
        }
        catch (ArgumentException e)
        {
            throw new ApiException(ApiException.BadRequest, $"Invalid pattern: {e.Message}", e);
        }

        var catalog = node.Engine.Catalog;
        var rights = context.Rights();
        bool ShouldDeleteTopic(Source source) =>
            !source.IsReadOnly && patterns.Exists(pattern => pattern.IsMatch(source.Topic));
        foreach (var source in catalog.Sources.Values.Where(ShouldDeleteTopic))
        {
            // Check the rights before anything is terminated.
            rights.Require(Operation.Delete, source, shownAs: "a stream or table");
        }

        if (node.Engine.Queries.Count > 0)
        {
            await SubmitStatementAsync("TERMINATE ALL;");
        }

        // Drop a stream or table only after those that are derived from it.
        var remaining = catalog.Sources.Values.ToList();
        await DropUnusedPlainViewsAsync();
        while (remaining.Count > 0)
        {
            var source = remaining.Find(candidate => !HasRemainingDependents(candidate)) ?? remaining[0];
            remaining.Remove(source);
            var kind = source.IsTable ? "TABLE" : "STREAM";
            var deletesTopic = ShouldDeleteTopic(source) && !remaining.Exists(other => other.Topic == source.Topic);
            var deleteClause = deletesTopic ? " DELETE TOPIC" : "";
            await SubmitStatementAsync($"DROP {kind} IF EXISTS `{source.Name}`{deleteClause};");
            await DropUnusedPlainViewsAsync();
        }

        await ApiJson.RespondAsync(context, """{"@type":"currentStatus","message":"Cluster terminated"}"""u8.ToArray());

        bool HasRemainingDependents(Source source) =>
            catalog.DerivedFrom(source.Name).Any(name => remaining.Exists(other => other.Name == name));

        Task DropUnusedPlainViewsAsync() => catalog.PlainViews.Count == 0
            ? Task.CompletedTask
            : node.EditAsync((current, _) => Removals.OfUnusedPlainViews(current), rights, context.RequestAborted);

        async Task SubmitStatementAsync(string statement) =>
            await node.SubmitAsync(
                node.Engine.Parse(statement)[0], new Dictionary<string, string>(), rights, context.RequestAborted);
    }
}
