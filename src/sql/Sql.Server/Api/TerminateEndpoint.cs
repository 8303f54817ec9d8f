using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Http;
using Milena.Security;
using Milena.Sql.Execution;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Api;

/// <summary><c>POST /ksql/terminate</c>: ends all queries and drops all streams and tables. The servers stay, and take new statements.</summary>
internal static class TerminateEndpoint
{
    private static readonly TimeSpan PatternTimeout = TimeSpan.FromMilliseconds(100);

    public static async Task HandleAsync(HttpContext context, SqlNode node)
    {
        var request = await TerminateRequest.ReadAsync(context);
        List<Regex> patterns;
        try
        {
            patterns = [.. (request.Topics ?? []).Select(pattern => new Regex($"^(?:{pattern})$", RegexOptions.None, PatternTimeout))];
        }
        catch (ArgumentException e)
        {
            throw new ApiException(ApiException.BadRequest, $"Invalid pattern: {e.Message}", e);
        }

        var catalog = node.Engine.Catalog;
        var rights = context.Rights();
        bool Deletes(Source source) => !source.IsReadOnly && patterns.Exists(pattern => pattern.IsMatch(source.Topic));
        foreach (var source in catalog.Sources.Values.Where(Deletes))
        {
            // Check the rights before anything is terminated.
            rights.Require(Operation.Delete, source, shownAs: "a stream or table");
        }

        if (node.Engine.Queries.Count > 0)
        {
            await RunAsync("TERMINATE ALL;");
        }

        // Drop a stream or table only after those that are derived from it.
        for (var left = catalog.Sources.Values.ToList(); left.Count > 0;)
        {
            var source = left.Find(candidate => !catalog.DerivedFrom(candidate.Name)
                .Any(name => left.Exists(other => other.Name == name))) ?? left[0];
            left.Remove(source);
            await RunAsync(
                $"DROP {(source.IsTable ? "TABLE" : "STREAM")} IF EXISTS "
                    + $"`{source.Name}`{(Deletes(source) && !left.Exists(other => other.Topic == source.Topic) ? " DELETE TOPIC" : "")};");
        }

        await ApiJson.RespondAsync(context, """{"@type":"currentStatus","message":"Cluster terminated"}"""u8.ToArray());

        async Task RunAsync(string statement) =>
            await node.SubmitAsync(node.Engine.Parse(statement)[0], new Dictionary<string, string>(), rights, context.RequestAborted);
    }
}
