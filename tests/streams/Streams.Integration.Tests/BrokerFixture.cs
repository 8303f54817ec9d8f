using System.Runtime.CompilerServices;
using Milena.Client;
using Milena.Support;
using Milena.Testing;

namespace Milena.Streams.Integration.Tests;

public sealed class BrokerFixture() : MilenaFixture(Options)
{
    /// <summary>The first transaction would otherwise create 50 partitions and their coordinators.</summary>
    internal static TestBrokerOptions Options { get; } = new()
    {
        Settings = new Dictionary<string, string> { ["transaction.state.log.num.partitions"] = "2" },
    };
}

internal static class BrokerEvents
{
    /// <summary>Waits for a condition on metadata, groups or committed offsets.</summary>
    public static Task WhenAsync(
        this MilenaTestBroker broker,
        Func<Task<bool>> condition,
        [CallerArgumentExpression(nameof(condition))] string? expected = null) =>
        Wait.WhenAsync(broker.NextChangeAsync, condition, expected: expected);

    public static Task WhenTopicExistsAsync(this MilenaTestBroker broker, string name) =>
        broker.WhenAsync(
            async () => (await broker.Client.Admin.ListTopicsAsync()).Any(topic => topic.Name == name),
            $"the topic {name}");

    /// <returns>The sum of the group's committed offsets, as soon as it is at least the given one.</returns>
    public static Task<long> WhenCommittedAsync(this MilenaTestBroker broker, string group, long atLeast) =>
        Wait.WhenAsync(
            broker.NextChangeAsync,
            async () => (await broker.Client.Admin.ListGroupOffsetsAsync(group)).Values.Sum(offset => offset.Offset),
            sum => sum >= atLeast);
}
