using System.Net.Http.Json;
using System.Text.Json;
using Milena.Client.Sql;
using Milena.WebConsole.Components.Shared;
using Milena.WebConsole.Hosting;
using Milena.WebConsole.Texts;

namespace Milena.WebConsole.Components.Pages.Overview;

/// <summary>Finds connectors and queries that have failed, and services that do not answer.</summary>
internal static class ServiceFindings
{
    /// <summary>The longest that a service may delay the overview.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);

    public static async Task<IReadOnlyList<OverviewAlert>> FindAsync(ClusterAccess cluster, CancellationToken cancellation)
    {
        var connectors = AskAsync(
            cluster.Ways.Connect,
            "connectors",
            CommonTexts.Connectors,
            (address, within) => ConnectorsAsync(cluster.Http, address, within),
            cancellation);
        var queries = AskAsync(cluster.Ways.Sql, "sql", CommonTexts.Sql, (_, within) => QueriesAsync(cluster, within), cancellation);
        return [.. await connectors, .. await queries];
    }

    /// <summary>The connectors with a part that has failed, by the answer of <c>GET /connectors?expand=status</c>.</summary>
    internal static IReadOnlyList<OverviewAlert> FailedConnectors(JsonElement connectors) =>
    [
        .. connectors.EnumerateObject()
            .Select(
                connector => (connector.Name, Parts: PartsOf(connector.Value.GetProperty("status")).Where(part => part.State == "FAILED").ToList()))
            .Where(connector => connector.Parts.Count > 0)
            .Select(connector => new OverviewAlert(
                string.Format(null, OverviewTexts.ConnectorFailed, connector.Name, FirstLine(connector.Parts[0].Trace)),
                OverviewTexts.ConnectorFailedRemedy,
                $"connector?name={Uri.EscapeDataString(connector.Name)}")),
    ];

    private static async Task<IReadOnlyList<OverviewAlert>> AskAsync(
        Uri? address, string page, string service, Func<Uri, CancellationToken, Task<IReadOnlyList<OverviewAlert>>> ask,
        CancellationToken cancellation)
    {
        if (address is null)
        {
            return [];
        }

        using var within = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        within.CancelAfter(Patience);
        try
        {
            return await ask(address, within.Token);
        }
        catch (Exception e)
            when (e is HttpRequestException or SqlClientException or JsonException
                || (e is OperationCanceledException && !cancellation.IsCancellationRequested))
        {
            return
            [
                new OverviewAlert(
                    string.Format(null, OverviewTexts.ServiceSilent, service, Failures.Say(e)),
                    OverviewTexts.ServiceSilentRemedy,
                    page,
                    IsError: false)
            ];
        }
    }

    private static async Task<IReadOnlyList<OverviewAlert>> ConnectorsAsync(HttpClient http, Uri address, CancellationToken cancellation) =>
        FailedConnectors(await http.GetFromJsonAsync<JsonElement>(new Uri(address, "connectors?expand=status"), cancellation));

    private static async Task<IReadOnlyList<OverviewAlert>> QueriesAsync(ClusterAccess cluster, CancellationToken cancellation)
    {
        using var sql = cluster.OpenSql()!;
        return
        [
            .. (await sql.ListQueriesAsync(cancellation)).Where(query => query.State == "ERROR")
                .Select(query => new OverviewAlert(string.Format(null, OverviewTexts.QueryFailed, query.Id), OverviewTexts.QueryFailedRemedy, "sql")),
        ];
    }

    private static IEnumerable<(string? State, string Trace)> PartsOf(JsonElement status) =>
        status.GetProperty("tasks").EnumerateArray().Prepend(status.GetProperty("connector"))
            .Select(part => (part.GetProperty("state").GetString(), part.TryGetProperty("trace", out var trace) ? trace.GetString() ?? "" : ""));

    /// <summary>The first line of a stack trace, cut to a displayable length.</summary>
    private static string FirstLine(string trace)
    {
        const int most = 200;
        var line = trace.AsSpan().Trim();
        line = line.IndexOfAny('\r', '\n') is >= 0 and var end ? line[..end] : line;
        return line.Length > most ? $"{line[..most]}…" : line.ToString();
    }
}
