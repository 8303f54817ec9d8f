using System.Net;
using System.Net.Http.Json;
using System.Text.Json;
using Milena.Client;
using Milena.Connect.Runtime;
using Milena.Support;

namespace Milena.Connect.Integration.Tests.Runtime;

[Trait("Set", "Full")]
public sealed class DistributedWorkerTests
{
    [Fact]
    public async Task Workers_share_tasks_and_take_over_the_tasks_of_a_stopped_worker()
    {
        await using var connect = new ConnectInTest();
        await connect.InitializeAsync();
        var second = await StartSharedConnectorAsync(connect);
        await connect.ReadAsync("shared", 20);

        await connect.StopWorkerAsync(second);

        await connect.WhenStatusAsync(
            "shared", status => WorkersOf(status).SetEquals([connect.Worker.Address.Authority]));
        await connect.WhenStateAsync("shared", "RUNNING", tasks: 4);
        await connect.DoAsync("PATCH", "/connectors/shared/config", """{"count":"7"}""");
        var records = await connect.ReadAsync("shared", 28);
        Assert.All(
            records.GroupBy(record => record.Key),
            task => Assert.Equal(
                Enumerable.Range(1, 7).Select(number => $"{number}"), task.Select(record => record.Value)));
    }

    [Fact]
    public async Task A_worker_that_has_left_the_group_serves_requests_until_it_stops()
    {
        await using var connect = new ConnectInTest();
        await connect.InitializeAsync();
        var second = await StartSharedConnectorAsync(connect);

        await second.LeaveAsync();

        await connect.WhenStatusAsync(
            "shared", status => WorkersOf(status).SetEquals([connect.Worker.Address.Authority]));
        using var http = new HttpClient { BaseAddress = second.Address };
        Assert.Equal("""["shared"]""", await http.GetStringAsync(new Uri("/connectors", UriKind.Relative)));
        await connect.StopWorkerAsync(second);
    }

    /// <remarks>This matters because every node runs a worker, and most clusters have no connectors.</remarks>
    [Fact]
    public async Task Workers_create_no_topics_before_the_first_connector_and_then_all_of_them_join()
    {
        await using var connect = new ConnectInTest();
        await connect.InitializeAsync();
        var second = await connect.StartWorkerAsync();
        Assert.Equal("[]", $"{await connect.DoAsync("GET", "/connectors")}");
        Assert.Equal("healthy", (await connect.DoAsync("GET", "/health")).GetProperty("status").GetString());
        Assert.Equal(HttpStatusCode.NotFound, (await connect.SendAsync("GET", "/connectors/none/status")).Status);
        Assert.Empty(
            (await connect.DoAsync("GET", "/connectors/none/topics"))
                .GetProperty("none")
                .GetProperty("topics")
                .EnumerateArray());
        await connect.DoAsync("GET", "/connector-plugins");
        Assert.DoesNotContain(
            await connect.Client.Admin.ListTopicsAsync(),
            topic => topic.Name.StartsWith("connect-", StringComparison.Ordinal));

        await connect.CreateAsync(
            "first", ("connector.class", "CountingSource"), ("topic", "first"), ("count", "1"), ("tasks.max", "8"));
        using var http = new HttpClient { BaseAddress = second.Address };
        Assert.Equal("""["first"]""", await http.GetStringAsync(new Uri("/connectors", UriKind.Relative)));
        await connect.WhenStatusAsync("first", status => WorkersOf(status).Count == 2);
    }

    [Fact]
    public async Task Creating_a_connector_on_two_workers_concurrently_gives_one_success_and_one_conflict()
    {
        await using var connect = new ConnectInTest();
        await connect.InitializeAsync();
        Uri[] workers = [connect.Worker.Address, (await connect.StartWorkerAsync()).Address];
        await connect.CreateAsync("first", ("connector.class", "CountingSource"), ("topic", "first"), ("count", "1"));
        using var http = new HttpClient();
        for (var round = 0; round < 10; round++)
        {
            var name = $"twice-{round}";
            var responses = await Task.WhenAll(workers.Select(async (worker, index) =>
            {
                var settings = new Dictionary<string, string>
                {
                    ["connector.class"] = "CountingSource",
                    ["topic"] = $"of-{index}",
                    ["count"] = "1",
                };
                using var response =
                    await http.PostAsJsonAsync(new Uri(worker, "/connectors"), new { name, config = settings });
                return response.StatusCode;
            }));
            Assert.Equal([HttpStatusCode.Created, HttpStatusCode.Conflict], responses.Order());
            Assert.Equal(
                $"of-{Array.IndexOf(responses, HttpStatusCode.Created)}",
                (await connect.DoAsync("GET", $"/connectors/{name}/config")).GetProperty("topic").GetString());
        }
    }

    [Fact]
    public async Task Stale_task_statuses_from_a_killed_worker_are_deleted_for_a_stopped_connector()
    {
        await using var connect = new ConnectInTest();
        await connect.InitializeAsync();
        var second = await StartSharedConnectorAsync(connect);
        await connect.DoAsync("PUT", "/connectors/shared/stop");
        await connect.DoAsync("GET", "/connectors/shared/offsets");
        for (var task = 0; task < 4; task++)
        {
            await connect.Client.SendAsync(
                "connect-status", $"status-task-shared-{task}", """{"state":"RUNNING","worker_id":"killed:8083"}""");
        }

        // Any request makes a worker read the new statuses. The repeated stop is a configuration change, which makes
        // both workers compare the statuses with their running jobs.
        using var http = new HttpClient();
        await http.GetStringAsync(new Uri(second.Address, "/connectors"));
        await connect.DoAsync("PUT", "/connectors/shared/stop");

        await connect.DoAsync("DELETE", "/connectors/shared/offsets");
    }

    [SkippableFact]
    public async Task A_worker_reports_the_rates_of_all_workers_and_describes_plugins_only_on_request()
    {
        Skip.IfNot(TestProfile.IsNightly, "Workers take up to ten seconds to measure a rate.");
        await using var connect = new ConnectInTest();
        await connect.InitializeAsync();
        await StartSharedConnectorAsync(connect);
        await connect.CreateAsync("fresh", ("connector.class", "CountingSource"), ("topic", "fresh"), ("count", "50"));

        await Wait.UntilAsync(
            () => connect.DoAsync("GET", "/connectors?expand=status&rates=true"),
            all => RatesOf(all, "shared") is [>= 0, >= 0, >= 0, >= 0] && RatesOf(all, "fresh") is [> 0],
            all => all.ToString());
        Assert.Null(Assert.Single(RatesOf(await connect.DoAsync("GET", "/connectors?expand=status"), "fresh")));

        const string Described = "\"title\":\"Fives\",\"description\":\"Counts in fives.\"";
        Assert.Contains(
            Described, $"{await connect.DoAsync("GET", "/connector-plugins?describe=true")}", StringComparison.Ordinal);
        Assert.DoesNotContain(
            Described, $"{await connect.DoAsync("GET", "/connector-plugins")}", StringComparison.Ordinal);

        static double?[] RatesOf(JsonElement all, string name) =>
        [
            .. all.GetProperty(name).GetProperty("status").GetProperty("tasks").EnumerateArray()
                .Select(
                    task => task.TryGetProperty("recordsPerSecond", out var rate) ? rate.GetDouble() : (double?)null),
        ];
    }

    /// <summary>
    /// Starts a connector and a second worker. With the name <c>shared</c>, both workers are assigned tasks.
    /// </summary>
    /// <returns>The second worker.</returns>
    private static async Task<ConnectServer> StartSharedConnectorAsync(ConnectInTest connect)
    {
        await connect.CreateAsync(
            "shared", ("connector.class", "CountingSource"), ("topic", "shared"), ("count", "5"), ("tasks.max", "4"));
        var second = await connect.StartWorkerAsync();
        await connect.WhenStatusAsync(
            "shared",
            status =>
                WorkersOf(status).Count == 2
                    && status.GetProperty("tasks")
                        .EnumerateArray()
                        .All(task => ConnectInTest.StateOf(task) == "RUNNING"));
        return second;
    }

    /// <summary>
    /// Returns the ids of the workers that run tasks. Skips tasks that have not run yet, whose id is empty.
    /// </summary>
    private static HashSet<string> WorkersOf(JsonElement status) =>
        [
            .. status.GetProperty("tasks")
                .EnumerateArray()
                .Select(task => task.GetProperty("worker_id").GetString()!)
                .Where(id => id.Length > 0),
        ];
}
