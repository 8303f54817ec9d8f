using Milena.Client;
using Milena.Support;

namespace Milena.Streams.Integration.Tests;

/// <summary>Tests async calls that are still pending when their task commits, stops or pauses.</summary>
public sealed class PendingCallTests(BrokerFixture milena) : IClassFixture<BrokerFixture>
{
    private readonly string _id = Guid.NewGuid().ToString("N")[..8];
    private readonly TaskCompletionSource _recordReachedStep = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _releaseCalls = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly StreamsBuilder _builder = new();

    private MilenaClient Client => milena.Broker.Client;

    private CancellationToken Deadline { get; } = Wait.Token();

    private string Input => $"{_id}-in";

    private string Output => $"{_id}-out";

    [Theory]
    [InlineData("table", false)]
    [InlineData("table", true)]
    [InlineData("schedule", false)]
    [InlineData("schedule", true)]
    [InlineData("record", false)]
    public async Task A_stopping_task_writes_the_results_of_pending_calls_and_commits(string cause, bool exactlyOnce)
    {
        var input = _builder.Stream<string, string>(Input);
        var caused = cause switch
        {
            "table" => input.Peek((_, _) => _recordReachedStep.SetResult())
                .GroupByKey()
                .Reduce((_, value) => value)
                .ToStream(),
            "schedule" => input.Process(() => new Postponing()).Peek((_, _) => _recordReachedStep.SetResult()),
            _ => input.Peek((_, _) => _recordReachedStep.SetResult()),
        };
        caused.MapValuesAsync(QueryAsync).To(Output);
        // The clock is frozen, so the only commit happens at shutdown, and its wait for the call cannot time out.
        await using var app = await StartAsync(
            new StreamsOptions
            {
                ExactlyOnce = exactlyOnce,
                EmitsEagerly = cause != "table",
                Time = new RunningClock(speed: 0),
            });
        var stopping = app.DisposeAsync();
        _releaseCalls.SetResult();
        await stopping;

        await Client.SendAsync(Output, "key", "end", Deadline);
        await using var reader = Client.CreateConsumer<string, string>(
            [Output], group: null, new ConsumerOptions { ReadCommitted = true });
        Assert.Equal("order", (await reader.NextAsync(Deadline)).Value);
        Assert.Equal("end", (await reader.NextAsync(Deadline)).Value);
        // A transaction's marker may reach the group later than the output topic.
        Assert.Equal(
            1,
            exactlyOnce ? await milena.Broker.WhenCommittedAsync(_id, atLeast: 1) : await SumCommittedOffsetsAsync());
    }

    [Fact]
    public async Task The_input_of_a_cached_update_is_not_committed_while_its_call_is_pending()
    {
        _builder.Stream<string, string>(Input).Peek((_, _) => _recordReachedStep.SetResult())
            .GroupByKey().Reduce((_, value) => value).ToStream().MapValuesAsync(QueryAsync).To(Output);
        await using var app =
            await StartAsync(new StreamsOptions { EmitsEagerly = false, Time = new RunningClock(speed: 10) });
        await app.DisposeAsync();
        Assert.Equal(0, await SumCommittedOffsetsAsync());
    }

    [Theory]
    [InlineData("store", 3_600_000)]
    [InlineData("store", 0)]
    [InlineData("store", 3_600_000, 0)]
    [InlineData("history", 3_600_000)]
    [InlineData("schedule", 3_600_000)]
    public async Task A_call_abandoned_at_shutdown_is_repeated_even_if_its_processor_emits_only_once(
        string cause, int commitMs, int cache = 1 << 20)
    {
        _builder.AddKeyValueStore(new Materialized<string, string>
        {
            Name = "seen",
            History = cause == "history" ? TimeSpan.FromDays(1) : null,
        });
        var input = _builder.Stream<string, string>(Input);
        (cause == "schedule" ? input.Process(() => new Postponing()) : input.Process(() => new FirstOnly(), ["seen"]))
            .Peek((_, _) => _recordReachedStep.TrySetResult()).MapValuesAsync(QueryAsync).To(Output);
        var options = new StreamsOptions
        {
            CommitInterval = TimeSpan.FromMilliseconds(commitMs),
            CacheBytes = cache,
            Time = new RunningClock(speed: 10),
        };
        await (await StartAsync(options)).DisposeAsync();
        Assert.Equal(0, await SumCommittedOffsetsAsync());
        Assert.Equal(0, await GetChangelogEndOffsetAsync());

        _releaseCalls.SetResult();
        await using var app = _builder.Start(Client, _id, options);
        await using var reader = Client.CreateConsumer<string, string>([Output], group: null);
        Assert.Equal("order", (await reader.NextAsync(Deadline)).Value);
        await app.DisposeAsync();
        Assert.Equal(cause == "schedule" ? 0 : 1, await GetChangelogEndOffsetAsync());

        async Task<long?> GetChangelogEndOffsetAsync()
        {
            var changelog = new Model.TopicPartition($"{_id}-seen-changelog", 0);
            var wanted = new Dictionary<Model.TopicPartition, OffsetSpec> { [changelog] = OffsetSpec.Latest };
            return cause == "schedule"
                ? 0
                : (await Client.Admin.ListOffsetsAsync(wanted, cancellation: Deadline))[changelog].Offset;
        }
    }

    [Fact]
    public async Task A_task_that_has_waited_for_its_calls_commits_and_takes_the_next_record()
    {
        _builder.Stream<string, string>(Input).GroupByKey().Reduce((_, value) => value).ToStream()
            .Peek((_, _) => _recordReachedStep.TrySetResult()).MapValuesAsync(QueryAsync).To(Output);
        await using var app = await StartAsync(new StreamsOptions { CommitInterval = TimeSpan.Zero });
        await Client.SendAsync(Input, "other", "order", Deadline);
        Assert.Equal(0, await SumCommittedOffsetsAsync());
        _releaseCalls.SetResult();
        await milena.Broker.WhenCommittedAsync(_id, atLeast: 2);
    }

    [Fact]
    public async Task A_failed_call_is_retried_during_a_pause()
    {
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _builder.Stream<string, string>(Input)
            .MapValuesAsync(async (value, cancellation) =>
            {
                var isFirstCall = _recordReachedStep.TrySetResult();
                if (isFirstCall)
                {
                    throw new IOException(await QueryAsync(value, cancellation));
                }

                return value;
            })
            .ForEach((_, _) => ended.SetResult());
        await using var app = await StartAsync(new StreamsOptions());
        await app.PauseAsync(Deadline);
        _releaseCalls.SetResult();
        await ended.Task.WaitAsync(Deadline);
    }

    private async Task<string> QueryAsync(string value, CancellationToken cancellation)
    {
        await _releaseCalls.Task.WaitAsync(cancellation);
        return value;
    }

    private async Task<StreamsApplication> StartAsync(StreamsOptions options)
    {
        await Client.Admin.CreateTopicsAsync([new(Input, 1), new(Output, 1)], cancellation: Deadline);
        await Client.SendAsync(Input, "key", "order", Deadline);
        var app = _builder.Start(Client, _id, options);
        await _recordReachedStep.Task.WaitAsync(Deadline);
        return app;
    }

    private async Task<long> SumCommittedOffsetsAsync() =>
        (await Client.Admin.ListGroupOffsetsAsync(_id, Deadline)).Values.Sum(offset => offset.Offset);

    /// <summary>Forwards the first record of each key.</summary>
    private sealed class FirstOnly : Processor<string, string, string, string>
    {
        public override void Process(Record<string, string> record)
        {
            var seen = Context.KeyValueStore<string, string>("seen");
            if (!seen.TryGet(record.Key, out _))
            {
                seen.Put(record.Key, "");
                Context.Forward(record);
            }
        }
    }

    /// <summary>Forwards each record from a scheduled action.</summary>
    private sealed class Postponing : Processor<string, string, string, string>
    {
        public override void Process(Record<string, string> record) =>
            Context.Schedule(TimeSpan.FromDays(1), PunctuationTime.Stream, _ => Context.Forward(record));
    }
}
