using System.Text.Json;
using Milena.Connect.Api;
using Milena.Connect.Integration.Tests.Runtime.Plugins;

namespace Milena.Connect.Integration.Tests.Runtime;

public sealed class StalledTaskTests(ConnectInTest connect) : IClassFixture<ConnectInTest>
{
    [Fact]
    [Trait("Set", "Full")]
    public async Task The_status_shows_the_reason_and_start_time_of_a_stall_until_it_ends()
    {
        var startTime = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        KeepingSink.Hooks["asks"] = (_, _) => throw new RetriableException("The shop is closed.");
        KeepingSink.Hooks["tells"] = (context, _) =>
        {
            context.ReportFailure("shop", "The shop is closed.");
            return ValueTask.CompletedTask;
        };
        string[] names = ["asks", "tells"];
        await connect.Client.SendAsync<string, string>("held", null, "1");
        foreach (var name in names)
        {
            await connect.CreateAsync(
                name,
                ("connector.class", typeof(KeepingSink).FullName!),
                ("topics", "held"),
                ("errors.retry.delay.max.ms", "100"));
        }

        foreach (var name in names)
        {
            var task = (await connect.WhenStatusAsync(name, IsRetrying)).GetProperty("tasks")[0];
            var retrying = task.GetProperty("retrying");
            Assert.Equal(
                ("RUNNING", "The shop is closed."),
                (ConnectInTest.StateOf(task), retrying.GetProperty("reason").GetString()));
            Assert.InRange(
                retrying.GetProperty("since").GetInt64(), startTime, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
            KeepingSink.Hooks.TryRemove(name, out _);
        }

        await connect.WhenStatusAsync("asks", status => !IsRetrying(status));
        // A restart must clear the reported failure, because the new task instance does not know about it.
        await connect.DoAsync("POST", "/connectors/tells/restart?includeTasks=true");
        await connect.WhenStatusAsync(
            "tells",
            status =>
            {
                var task = status.GetProperty("tasks")[0];
                return ConnectInTest.StateOf(task) == "RUNNING"
                    && !IsRetrying(status)
                    && !task.TryGetProperty("notes", out _);
            });
    }

    [Fact]
    public async Task The_status_shows_dropped_records()
    {
        await connect.Client.SendAsync<string, string>("no-numbers", null, "one");
        await connect.CreateAsync(
            "skips",
            ("connector.class", typeof(KeepingSink).FullName!),
            ("topics", "no-numbers"),
            ("value.converter", "org.apache.kafka.connect.converters.LongConverter"),
            ("errors.tolerance", "all"));
        await connect.WhenStatusAsync(
            "skips", status => $"{status}".Contains("\"droppedRecords\":{\"total\":1,", StringComparison.Ordinal));
    }

    private static bool IsRetrying(JsonElement status) =>
        status.GetProperty("tasks").EnumerateArray().Any(task => task.TryGetProperty("retrying", out _));
}
