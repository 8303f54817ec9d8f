using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Milena.Client.Hosting;

namespace Milena.Client.Tests.HostedServices;

public sealed partial class HostedConsumerTests
{
    [Theory]
    [InlineData(GroupProtocol.Classic)]
    [InlineData(GroupProtocol.Consumer)]
    public async Task A_handler_may_work_for_longer_than_the_poll_interval_even_while_a_member_joins(
        GroupProtocol protocol)
    {
        var name = $"slow-{protocol}";
        await SendAsync(name, 1, 2);
        var interval = TimeSpan.FromMilliseconds(200);
        var options = new HostedConsumerOptions
        {
            Consumer = new ConsumerOptions
            {
                GroupProtocol = protocol,
                MaxPollInterval = interval,
                HeartbeatInterval = interval / 4,
            },
        };
        var begun = CreateSignal();
        var done = CreateSignal();
        async Task HandleAsync(ConsumedRecord<string, int> record, IServiceProvider scope, CancellationToken stopping)
        {
            _events.Add($"{record.Value}");
            if (record.Value == 2)
            {
                done.TrySetResult();
            }
            else if (begun.TrySetResult())
            {
                await WhenAsync(
                    async () => (await Observer.Admin.DescribeGroupAsync(name, cancellation: stopping)).Members.Count
                        >= 2
                        || _events.Count != 1);
                // Simulate work that exceeds the poll interval. A slow machine only makes the delay longer.
                await Task.Delay(interval * 4, stopping);
            }
        }

        void AddMember(IServiceCollection services) =>
            services.AddMilenaClient(Address).AddMilenaConsumer<string, int>(name, name, HandleAsync, options);

        using var first = await StartAsync(AddMember);
        await begun.Task.WaitAsync(Deadline);
        using var second = await StartAsync(AddMember);
        await done.Task.WaitAsync(Deadline);
        Assert.Equal(["1", "2"], _events.Take(2));
        await Task.WhenAll(first.StopAsync(Deadline), second.StopAsync(Deadline));
    }

    [Theory]
    [InlineData("waits")]
    [InlineData("blocks")]
    public async Task A_handler_timeout_is_retried_and_dead_lettered_like_any_failure(string how)
    {
        await SendAsync(how, 1);
        var attempts = new BlockingCollection<CancellationToken>();
        var end = CreateSignal();
        using var host = await StartAsync(services => services.AddMilenaClient(Address).AddMilenaConsumer<string, int>(
            how,
            group: how,
            (_, _, token) =>
            {
                attempts.Add(token, CancellationToken.None);
                if (how == "blocks")
                {
                    end.Task.Wait(Deadline);
                }

                return Task.Delay(Timeout.Infinite, token);
            },
            FastRetries with
            {
                HandlerTimeout = TimeSpan.FromMilliseconds(50),
                MaxAttempts = 2,
                DeadLetterTopic = $"{how}-late",
            }));
        await using var dead = Observer.CreateConsumer<string, byte[]>([$"{how}-late"], group: null);
        var letter = await dead.NextAsync(Deadline);
        end.SetResult();
        await host.StopAsync(Deadline);
        Assert.StartsWith(
            "System.TimeoutException: The handler has not ended",
            GetHeaderText(letter, "dead-letter.error"),
            StringComparison.Ordinal);
        Assert.All(
            [attempts.Take(Deadline), attempts.Take(Deadline)], token => Assert.True(token.IsCancellationRequested));
    }

    private static TaskCompletionSource CreateSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
