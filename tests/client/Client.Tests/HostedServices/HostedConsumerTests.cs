using System.Runtime.CompilerServices;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Milena.Client.Hosting;
using Milena.Model;
using Milena.Support;

namespace Milena.Client.Tests.HostedServices;

[Trait("Set", "Full")]
public sealed partial class HostedConsumerTests(NodeFixture node) : HostTest(node)
{
    private static readonly HostedConsumerOptions FastRetries = new()
    {
        RetryBackoff = TimeSpan.FromMilliseconds(10),
        MaxAttempts = 3,
    };

    private readonly Recorded<string> _events = [];

    [Fact]
    public async Task Each_record_gets_its_own_service_scope_and_is_committed_when_the_host_stops()
    {
        await SendAsync("scopes", 1, 2, 3);
        var done = new TaskCompletionSource();
        using var host = await StartAsync(
            services => services.AddMilenaClient(Address).AddScoped<Scoped>().AddSingleton(_events)
                .AddMilenaConsumer<string, int>("scopes", group: "scopers", (record, scope, _) =>
                {
                    scope.GetRequiredService<Scoped>().Note(record.Value);
                    if (record.Value == 3)
                    {
                        done.SetResult();
                    }

                    return Task.CompletedTask;
                }));
        await done.Task.WaitAsync(Deadline);
        await host.StopAsync(Deadline);
        Assert.Equal(["1", "disposed", "2", "disposed", "3", "disposed"], _events);
        Assert.Equal([3L], await GetCommittedOffsetsAsync("scopers"));
        Assert.Empty((await Observer.Admin.DescribeGroupAsync("scopers", cancellation: Deadline)).Members);
    }

    [Fact]
    public async Task A_failed_record_is_retried_before_later_records()
    {
        await SendAsync("again", 1, 2, 3);
        var done = new TaskCompletionSource();
        var attempts = 0;
        using var host = await StartAsync(services => services.AddMilenaClient(Address).AddMilenaConsumer<string, int>(
            "again",
            group: "triers",
            (record, _, _) =>
            {
                _events.Add($"{record.Value}");
                if (record.Value == 2)
                {
                    attempts++;
                    if (attempts < 5)
                    {
                        throw new InvalidOperationException("not yet");
                    }
                }

                if (record.Value == 3)
                {
                    done.SetResult();
                }

                return Task.CompletedTask;
            },
            FastRetries));
        await done.Task.WaitAsync(Deadline);
        await host.StopAsync(Deadline);
        Assert.Equal(["1", "2", "2", "2", "2", "2", "3"], _events);
        Assert.Equal([3L], await GetCommittedOffsetsAsync("triers"));
    }

    [Fact]
    public async Task Records_that_cannot_be_processed_or_read_go_to_the_dead_letter_topic()
    {
        await SendAsync("letters", 1, 2);
        await Observer.SendAsync("letters", "key", "no number", [new("trace", [7])], cancellation: Deadline);
        await SendAsync("letters", 4);
        var done = new TaskCompletionSource();
        using var host = await StartAsync(services => services.AddMilenaClient(Address).AddMilenaConsumer<string, int>(
            "letters",
            group: "readers",
            (record, _, _) =>
            {
                _events.Add($"{record.Value}");
                if (record.Value == 2)
                {
                    throw new InvalidOperationException("never");
                }

                if (record.Value == 4)
                {
                    done.SetResult();
                }

                return Task.CompletedTask;
            },
            FastRetries with { DeadLetterTopic = "dead-letters" }));
        await done.Task.WaitAsync(Deadline);
        await host.StopAsync(Deadline);
        Assert.Equal(["1", "2", "2", "2", "4"], _events);
        await using var dead = Observer.CreateConsumer<string, byte[]>(["dead-letters"], group: null);
        var failed = await dead.NextAsync(Deadline);
        var unreadable = await dead.NextAsync(Deadline);
        Assert.Equal(("key", 2), (failed.Key, Serdes.For<int>().Read(failed.Value)));
        Assert.Equal(
            ("letters", "1", "System.InvalidOperationException: never"),
            (GetHeaderText(failed, "dead-letter.topic"), GetHeaderText(failed, "dead-letter.offset"),
                GetHeaderText(failed, "dead-letter.error")));
        Assert.Equal("no number", Encoding.UTF8.GetString(unreadable.Value!));
        Assert.Equal([7], unreadable.Headers.Single(header => header.Key == "trace").Value);
    }

    [Fact]
    public async Task Out_of_memory_errors_do_not_count_towards_MaxAttempts()
    {
        await SendAsync("heavy", 1, 2);
        var done = new TaskCompletionSource();
        using var host = await StartAsync(services => services.AddMilenaClient(Address).AddMilenaConsumer<string, int>(
            "heavy",
            group: "lifters",
            (record, _, _) =>
            {
                _events.Add($"{record.Value}");
                if (record.Value == 2)
                {
                    done.SetResult();
                }
                else if (_events.Count <= 3)
                {
                    throw new InvalidOperationException("wrapped", new InsufficientMemoryException());
                }
                else if (_events.Count == 4)
                {
                    throw new InvalidOperationException("the first fault of its own");
                }

                return Task.CompletedTask;
            },
            FastRetries with { DeadLetterTopic = "too-heavy" }));
        await done.Task.WaitAsync(Deadline);
        await host.StopAsync(Deadline);
        Assert.Equal(["1", "1", "1", "1", "1", "2"], _events);
    }

    [Fact]
    public async Task A_record_interrupted_by_host_shutdown_is_not_committed()
    {
        await SendAsync("halt", 1, 2);
        var begun = new TaskCompletionSource();
        using var host = await StartAsync(
            services => services.AddMilenaClient(Address).AddMilenaConsumer<string, int>(
                "halt", group: "halters", async (record, _, stopping) =>
                {
                    if (record.Value == 2)
                    {
                        begun.SetResult();
                        await Task.Delay(Timeout.Infinite, stopping);
                    }
                }));
        await begun.Task.WaitAsync(Deadline);
        await host.StopAsync(Deadline);
        Assert.Equal([1L], await GetCommittedOffsetsAsync("halters"));
    }

    [Fact]
    public async Task Two_consumers_of_the_same_types_both_run()
    {
        await SendAsync("left", 1);
        await SendAsync("right", 2);
        var left = new TaskCompletionSource<int>();
        var right = new TaskCompletionSource<int>();
        using var host = await StartAsync(
            services => services.AddMilenaClient(Address)
                .AddKeyedSingleton("left", left)
                .AddKeyedSingleton("right", right)
                .AddMilenaConsumer<string, int, Handler>("left", group: "left")
                .AddMilenaConsumer<string, int>("right", group: "right", (record, _, _) =>
                {
                    right.TrySetResult(record.Value);
                    return Task.CompletedTask;
                }));
        var seen = await Task.WhenAll(left.Task, right.Task).WaitAsync(Deadline);
        Assert.Equal([1, 2], seen);
        await host.StopAsync(Deadline);
    }

    [Fact]
    public async Task A_non_retriable_error_stops_the_host()
    {
        using var host = await StartAsync(
            services =>
                services.AddMilenaClient(Address)
                    .AddMilenaConsumer<string, int>("no such topic!", group: "lost", (_, _, _) => Task.CompletedTask));
        var error = await Assert.ThrowsAsync<ClientException>(() => host.WaitForShutdownAsync(Deadline));
        Assert.Equal(ErrorCode.InvalidTopicException, error.Code);
        Assert.False(Deadline.IsCancellationRequested, "The host goes on without its consumer.");
    }

    private async Task SendAsync(string topic, params int[] values)
    {
        foreach (var value in values)
        {
            await Observer.SendAsync(topic, "key", value, Deadline);
        }
    }

    /// <summary>Waits for a condition on the handlers' events, and on the groups and their offsets.</summary>
    private Task WhenAsync(
        Func<Task<bool>> condition, [CallerArgumentExpression(nameof(condition))] string? expected = null) =>
        Wait.WhenAsync(
            () => Task.WhenAny(_events.NextChange(), Node.Broker.NextChangeAsync()), condition, expected: expected);

    private static string GetHeaderText(ConsumedRecord<string, byte[]> record, string name) =>
        Encoding.UTF8.GetString(record.Headers.Single(header => header.Key == name).Value!);

    private sealed class Scoped(Recorded<string> events) : IDisposable
    {
        public void Note(int value) => events.Add($"{value}");

        public void Dispose() => events.Add("disposed");
    }

    private sealed class Handler([FromKeyedServices("left")] TaskCompletionSource<int> seen)
        : IRecordHandler<string, int>
    {
        public Task HandleAsync(ConsumedRecord<string, int> record, CancellationToken stopping)
        {
            seen.TrySetResult(record.Value);
            return Task.CompletedTask;
        }
    }
}
