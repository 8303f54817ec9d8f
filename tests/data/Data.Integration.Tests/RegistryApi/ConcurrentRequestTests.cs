using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Time.Testing;
using Milena.Client;
using Milena.Protocol;
using Milena.SchemaRegistry;
using Milena.SchemaRegistry.Rules;
using Milena.SchemaRegistry.Storage;
using Milena.Schemas;
using Milena.Support;
using Milena.Testing;
using static Milena.Data.Integration.Tests.RegistryApi.RegistryInTest;

namespace Milena.Data.Integration.Tests.RegistryApi;

/// <summary>
/// The registry handles concurrent requests in rounds: batches that share their broker calls. Each request must still
/// get the result that it would get if the requests were handled one by one.
/// </summary>
public sealed class ConcurrentRequestTests(MilenaFixture milena) : IClassFixture<MilenaFixture>, IAsyncLifetime
{
    private const int RequestCount = 50;

    private readonly ConcurrentQueue<ApiKey> _requests = new();
    private readonly ConcurrentDictionary<ApiKey, (TaskCompletionSource Reached, TaskCompletionSource Released)> _heldResponses =
        new();
    private readonly RegistryOptions _options = WithoutTimeouts with { Topic = $"_schemas-{Guid.NewGuid():N}" };
    private MilenaClient _client = null!;
    private LocalRegistry _registry = null!;

    public async Task InitializeAsync()
    {
        var transport = new WatchedTransport
        {
            Asking = (key, _) => _requests.Enqueue(key),
            Responded = (key, _) => WaitIfHeldAsync(key),
        };
        _client = MilenaClient.Connect(
            transport, milena.Broker.BootstrapServers, new ClientOptions { AllowTopicCreation = false });
        _registry = new LocalRegistry(_options);
        _registry.Open(_client);
        await RegisterAsync("known", "\"int\"");
        await RegisterAsync("known", "\"int\"");
    }

    public async Task DisposeAsync()
    {
        _heldResponses.Keys.ToList().ForEach(Release);
        await _registry.DisposeAsync();
        await _client.DisposeAsync();
    }

    [Fact]
    public async Task Concurrent_requests_share_ListOffsets_calls()
    {
        await BeginRoundAsync();
        _requests.Clear();
        var known = Enumerable.Range(0, RequestCount).Select(_ => RegisterAsync("known", "\"int\"")).ToList();
        var added = Enumerable.Range(0, RequestCount)
            .Select(number => RegisterAsync($"s{number}", Record($"R{number}", "id:int")))
            .ToList();
        var read = Enumerable.Range(0, RequestCount).Select(_ => _registry.GetVersionAsync("known").AsTask()).ToList();
        Release(ApiKey.ListOffsets);
        Assert.All(await Task.WhenAll(known.Concat(read)), schema => Assert.Equal((1, 1), (schema.Id, schema.Version)));
        Assert.Equal(Enumerable.Range(2, RequestCount), (await Task.WhenAll(added)).Select(schema => schema.Id));
        Assert.InRange(_requests.Count(key => key == ApiKey.ListOffsets), 1, RequestCount / 2);
    }

    [Fact]
    public async Task A_known_schema_is_registered_again_when_another_registry_has_just_deleted_it()
    {
        await using var other = await StartAsync(milena.Broker, _options.Topic);
        _ = Hold(ApiKey.Fetch);
        var before = await BeginRoundAsync();
        Assert.Equal([1], (await other.DeleteAsync("/subjects/known")).Numbers);
        var after = RegisterAsync("known", "\"int\"");
        Release(ApiKey.ListOffsets);
        Assert.Equal(1, (await before).Version);
        Release(ApiKey.Fetch);
        Assert.Equal(2, (await after).Version);
    }

    [Fact]
    public async Task Batched_changes_are_evaluated_in_order_and_fail_independently()
    {
        using var cancellation = new CancellationTokenSource();
        await BeginRoundAsync();
        var first = RegisterAsync("users", "\"int\"");
        var again = RegisterAsync("users", "\"int\"");
        var incompatible = RegisterAsync("users", "\"string\"");
        var cancelled = RegisterAsync("left", "\"bytes\"", cancellation.Token);
        var large = RegisterAsync(
            "large", $$"""{"type":"record","name":"Large","doc":"{{new string('x', 2 << 20)}}","fields":[]}""");
        var second = RegisterAsync("users", "\"long\"");
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
        Release(ApiKey.ListOffsets);
        Assert.Equal(
            [(1, 1), (1, 1), (2, 2)],
            (await Task.WhenAll(first, again, second)).Select(schema => (schema.Id, schema.Version!.Value)));
        Assert.Equal(40901, (await Assert.ThrowsAsync<RegistryException>(() => incompatible)).ErrorCode);
        Assert.Equal(42209, (await Assert.ThrowsAsync<RegistryException>(() => large)).ErrorCode);
        Assert.Equal(["known", "users"], _registry.Log.State.Subjects.Keys);
    }

    [Fact]
    public async Task A_rejection_caused_by_a_write_that_lost_a_race_is_reevaluated()
    {
        await using var other = await StartAsync(milena.Broker, _options.Topic);
        var before = await BeginRoundAsync();
        var first = RegisterAsync("users", "\"int\"");
        var second = RegisterAsync("users", "\"string\"");
        await LoseNextRoundAsync(before, first, () => other.RegisterAsync("users", "\"string\""));
        Assert.Equal(40901, (await Assert.ThrowsAsync<RegistryException>(() => first)).ErrorCode);
        Assert.Equal((2, 1), ((await second).Id, (await second).Version));
    }

    [Fact]
    public async Task A_deletion_result_omits_a_version_whose_write_lost_a_race()
    {
        await using var other = await StartAsync(milena.Broker, _options.Topic);
        var before = await BeginRoundAsync();
        var registering = RegisterAsync("known", "\"long\"");
        IReadOnlyList<int>? previousResult = null;
        var deleting = _registry.Log.WriteAsync(
            state =>
            {
                var change = Deletion.DeleteSubject(state, "known", permanent: false, previousResult);
                previousResult = change.Result;
                return change;
            },
            CancellationToken.None,
            needsWrittenState: true);
        await LoseNextRoundAsync(
            before, registering, () => other.PutAsync("/config/known", new JsonObject { ["compatibility"] = "FULL" }));
        Assert.Equal(40901, (await Assert.ThrowsAsync<RegistryException>(() => registering)).ErrorCode);
        Assert.Equal([1], await deleting);
    }

    [Theory]
    [InlineData(ApiKey.ListOffsets, "Nothing was changed")]
    [InlineData(ApiKey.Produce, "may still take place")]
    public async Task A_change_that_times_out_says_whether_it_was_sent(ApiKey pending, string expected)
    {
        var reached = Hold(pending);
        var registering = RegisterAsync("users", "\"long\"");
        await reached;

        ((FakeTimeProvider)_options.Time).Advance(_options.WriteTimeout);

        var error = await Assert.ThrowsAsync<RegistryException>(() => registering.InTime());
        Assert.Contains(expected, error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_read_does_not_join_a_request_that_is_under_way()
    {
        var calls = 0;
        var begun = NewSignal();
        var released = NewSignal();
        var shared = new SharedCall<int>(async () =>
        {
            begun.TrySetResult();
            await released.Task;
            calls++;
            if (calls == 1)
            {
                throw new TimeoutException();
            }

            return calls;
        });
        var first = shared.JoinAsync();
        await begun.Task;
        var later = Task.WhenAll(shared.JoinAsync(), shared.JoinAsync());
        released.SetResult();
        await Assert.ThrowsAsync<TimeoutException>(() => first);
        Assert.All(await later, call => Assert.Equal(2, call));
    }

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private Task<RegisteredSchema> RegisterAsync(
        string subject, string schema, CancellationToken cancellation = default) =>
        _registry.RegisterAsync(subject, new SchemaDefinition(SchemaFormat.Avro, schema), cancellation: cancellation)
            .AsTask();

    /// <summary>
    /// Starts a round by registering a known schema, and blocks the round by delaying its ListOffsets response. Later
    /// changes queue up for the next round.
    /// </summary>
    private async Task<Task<RegisteredSchema>> BeginRoundAsync()
    {
        var reached = Hold(ApiKey.ListOffsets);
        var registering = RegisterAsync("known", "\"int\"");
        await reached;
        return registering;
    }

    /// <summary>
    /// Completes the blocked round, then makes the next round lose a write race: another registry writes just after
    /// that round has read the topic's end offset.
    /// </summary>
    private async Task LoseNextRoundAsync(Task held, Task change, Func<Task> writeElsewhere)
    {
        _ = Hold(ApiKey.Fetch);
        var last = _heldResponses[ApiKey.ListOffsets];
        var next = Hold(ApiKey.ListOffsets);
        last.Released.SetResult();
        await held;
        await next;
        await writeElsewhere();
        var sent = Hold(ApiKey.Produce);
        Release(ApiKey.ListOffsets);
        await Task.WhenAny(sent, change);
        Release(ApiKey.Produce);
        Release(ApiKey.Fetch);
    }

    /// <summary>Delays the responses of one API until <see cref="Release"/> is called.</summary>
    /// <returns>A task that completes when the first such response arrives.</returns>
    private Task Hold(ApiKey key)
    {
        var reached = NewSignal();
        _heldResponses[key] = (reached, NewSignal());
        return reached.Task.InTime();
    }

    private void Release(ApiKey key) => _heldResponses[key].Released.TrySetResult();

    private Task WaitIfHeldAsync(ApiKey key)
    {
        if (!_heldResponses.TryGetValue(key, out var hold))
        {
            return Task.CompletedTask;
        }

        hold.Reached.TrySetResult();
        return hold.Released.Task;
    }
}
