using System.Collections.Concurrent;
using Akka.Actor;
using Akka.TestKit.Xunit2;
using Microsoft.Extensions.Logging;
using Milena.Broker.Tests.Metadata.Controller.Balancing;
using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Metadata.Log;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Broker.Tests.Metadata.Controller;

public sealed class ControllerActorTests : TestKit
{
    private static readonly MetadataImage OneBroker = Images.WithBrokers((1, null));

    private readonly ScriptedLog _log = new(OneBroker.Offset + 1);
    private readonly IActorRef _controller;

    public ControllerActorTests()
        : base("akka { loglevel = off, test { startup-timeout = 3m, default-timeout = 3m } }") =>
        _controller = StartController(OneBroker, epoch: 3);

    [Fact]
    public async Task The_controller_responds_only_after_the_decision_is_committed()
    {
        var reply = Ask(CreateTopicRequest("orders"));
        await _log.WaitForAppendAsync();
        // A rejection also waits, until the state on which it was decided has been committed.
        var second = Ask(CreateTopicRequest("orders"));
        await DrainMailboxAsync();
        Assert.False(reply.IsCompleted);
        Assert.False(second.IsCompleted);
        _controller.Tell(new ControllerActor.Applied(Commit()));
        Assert.Equal(ErrorCode.None, (await GetTopicResultAsync(reply)).ErrorCode);
        Assert.Equal(ErrorCode.TopicAlreadyExists, (await GetTopicResultAsync(second)).ErrorCode);
        Assert.Single(_log.Batches);
    }

    [Fact]
    public async Task A_catch_up_skips_the_controller_only_while_all_its_decisions_are_applied()
    {
        var client = new ControllerClient { Time = TestClock.Create() };
        var context = Decisions.Context() with { Settled = client.Settled };
        var controller = Sys.ActorOf(ControllerActor.Props(_log, OneBroker, context, "cluster", epoch: 3));
        client.Controller = controller;
        var catchUp = new MetadataCatchUp(client, client.Time);
        Assert.True(await catchUp.TryAsync().InTime());
        Assert.True(catchUp.TryAsync().IsCompletedSuccessfully);

        _ = Ask(CreateTopicRequest("orders"), controller);
        await _log.WaitForAppendAsync();
        var waiting = catchUp.TryAsync();
        Assert.False(waiting.IsCompleted);

        controller.Tell(new ControllerActor.Applied(Commit()));
        Assert.True(await waiting.InTime());
    }

    [Fact]
    public async Task Decisions_take_uncommitted_earlier_decisions_into_account()
    {
        var replies = Enumerable.Range(0, 10).Select(_ => Ask(CreateTopicRequest("orders"))).ToList();
        var ids = new[] { Ask(Allocate()), Ask(Allocate()) };
        await DrainMailboxAsync();
        _controller.Tell(new ControllerActor.Applied(Commit()));
        var errors = new List<ErrorCode>();
        foreach (var reply in replies)
        {
            errors.Add((await GetTopicResultAsync(reply)).ErrorCode);
        }

        Assert.Equal([ErrorCode.None, .. Enumerable.Repeat(ErrorCode.TopicAlreadyExists, 9)], errors);
        var blocks = new List<long>();
        foreach (var reply in ids)
        {
            blocks.Add(((AllocateProducerIdsResponse)await reply.InTime()).ProducerIdStart);
        }

        Assert.Equal([0L, 1000L], blocks);
    }

    [Fact]
    public async Task Only_requests_up_to_the_committed_offset_get_a_response()
    {
        var first = Ask(CreateTopicRequest("a"));
        var second = Ask(CreateTopicRequest("b"));
        await DrainMailboxAsync();
        _controller.Tell(new ControllerActor.Applied(Commit(batches: 1)));
        await GetTopicResultAsync(first);
        await DrainMailboxAsync();
        Assert.False(second.IsCompleted);
        _controller.Tell(new ControllerActor.Applied(Commit()));
        await GetTopicResultAsync(second);
    }

    [Fact]
    public async Task A_failed_append_fails_all_pending_requests_and_stops_the_controller()
    {
        Watch(_controller);
        var waiting = Ask(CreateTopicRequest("a"));
        await _log.WaitForAppendAsync();
        _log.Failure = new NotControllerException("The quorum is in epoch 4, not 3.");
        var rejected = Ask(CreateTopicRequest("b"));
        await Assert.ThrowsAsync<NotControllerException>(() => rejected.InTime());
        await Assert.ThrowsAsync<NotControllerException>(() => waiting.InTime());
        await ExpectTerminatedAsync(_controller, Wait.Timeout);
    }

    [Fact]
    public async Task An_unexpected_log_exception_stops_the_controller_instead_of_restarting_it()
    {
        Watch(_controller);
        _log.Failure = new InvalidOperationException("A bug.");
        await Assert.ThrowsAsync<InvalidOperationException>(() => Ask(CreateTopicRequest("a")).InTime());
        await ExpectTerminatedAsync(_controller, Wait.Timeout);
    }

    [Fact]
    public async Task An_unsupported_request_fails_without_affecting_other_requests()
    {
        await Assert.ThrowsAsync<InvalidOperationException>(() => Ask(new FetchRequest()).InTime());
        var reply = Ask(CreateTopicRequest("a"));
        await DrainMailboxAsync();
        _controller.Tell(new ControllerActor.Applied(Commit()));
        await GetTopicResultAsync(reply);
    }

    [Fact]
    public async Task Losing_leadership_fails_uncommitted_requests()
    {
        var waiting = Ask(CreateTopicRequest("a"));
        await _log.WaitForAppendAsync();
        Sys.Stop(_controller);
        await Assert.ThrowsAsync<NotControllerException>(() => waiting.InTime());
    }

    [Fact]
    public async Task A_new_controller_starts_from_the_committed_image()
    {
        var lost = Ask(CreateTopicRequest("a"));
        await _log.WaitForAppendAsync();
        Sys.Stop(_controller);
        await Assert.ThrowsAsync<NotControllerException>(() => lost.InTime());
        _log.Truncate();
        var next = StartController(OneBroker, epoch: 4);
        _log.Epoch = 4;
        var reply = Ask(CreateTopicRequest("a"), next);
        await _log.WaitForAppendAsync();
        next.Tell(new ControllerActor.Applied(Commit()));
        Assert.Equal(ErrorCode.None, (await GetTopicResultAsync(reply)).ErrorCode);
    }

    [Fact]
    public async Task ControllerClient_throws_without_a_controller_and_otherwise_returns_the_response_or_times_out()
    {
        var client = new ControllerClient();
        await Assert.ThrowsAsync<NotControllerException>(
            () => client.RequestAsync<CreateTopicsResponse>(CreateTopicRequest("a"), Wait.Timeout));
        client.Controller = _controller;
        var response = client.RequestAsync<CreateTopicsResponse>(CreateTopicRequest("a"), Wait.Timeout);
        await _log.WaitForAppendAsync();
        _controller.Tell(new ControllerActor.Applied(Commit()));
        Assert.Equal("a", Assert.Single((await response).Topics).Name);
        await Assert.ThrowsAsync<TimeoutException>(
            () => client.RequestAsync<CreateTopicsResponse>(CreateTopicRequest("b"), TimeSpan.FromMilliseconds(1)));
    }

    [Fact]
    public async Task A_request_to_a_stopped_controller_fails_immediately()
    {
        var client = new ControllerClient { Controller = _controller };
        _controller.Tell(PoisonPill.Instance);
        await Assert.ThrowsAsync<NotControllerException>(
            () => client.RequestAsync<CreateTopicsResponse>(CreateTopicRequest("a"), Wait.Timeout));
    }

    [Fact]
    public async Task A_decision_that_does_not_fit_the_image_is_not_written_and_fails_only_its_request()
    {
        var context = Decisions.Context() with { NewId = () => Images.Orders };
        var controller = Sys.ActorOf(ControllerActor.Props(_log, OneBroker, context, "cluster", epoch: 3));
        var first = Ask(CreateTopicRequest("orders"), controller);

        var withSameId = Ask(CreateTopicRequest("payments"), controller);

        await Assert.ThrowsAsync<InvalidOperationException>(() => withSameId.InTime());
        Assert.Single(_log.Batches);
        controller.Tell(new ControllerActor.Applied(Commit()));
        Assert.Equal(ErrorCode.None, (await GetTopicResultAsync(first)).ErrorCode);
    }

    [Fact]
    public async Task BalanceReplicas_drains_a_broker_based_on_the_latest_uncommitted_image()
    {
        var image = Images.WithBrokers((1, null), (2, null))
            .Apply(
                Images.Topic("orders", Images.Orders),
                Images.Partition(Images.Orders, 0, 1, 2),
                Clusters.DecommissionRecord(1));
        var reported = new RecordingLog();
        var log = new ScriptedLog(image.Offset + 1);
        var controller = Sys.ActorOf(
            ControllerActor.Props(log, image, Decisions.Context() with { Logger = reported }, "cluster", epoch: 3));
        controller.Tell(ControllerActor.BalanceReplicas.Instance);
        await log.WaitForAppendAsync();
        var change = Assert.IsType<PartitionChangeRecord>(Assert.Single(Assert.Single(log.Batches)));
        Assert.Equal((2, "2,1"), (change.Leader, string.Join(',', change.Replicas!)));
        controller.Tell(ControllerActor.BalanceReplicas.Instance);
        await controller.Ask<ActorIdentity>(new Identify(null), Wait.Timeout);
        Assert.Single(log.Batches);
        Assert.Contains("Broker 1 cannot be emptied of its last 1 replicas", Assert.Single(reported.Lines));
        Assert.EndsWith("(controller epoch 3)", reported.Lines.Single());
    }

    private static CreateTopicsRequest CreateTopicRequest(string name) =>
        new() { Topics = [new() { Name = name, NumPartitions = 1, ReplicationFactor = 1 }] };

    private static AllocateProducerIdsRequest Allocate() => new() { BrokerId = 1, BrokerEpoch = 0 };

    private IActorRef StartController(MetadataImage image, int epoch) =>
        Sys.ActorOf(ControllerActor.Props(_log, image, Decisions.Context(), "cluster", epoch));

    private Task<IResponseMessage> Ask(IRequestMessage request, IActorRef? controller = null)
    {
        var reply = new TaskCompletionSource<IResponseMessage>(TaskCreationOptions.RunContinuationsAsynchronously);
        (controller ?? _controller).Tell(new ControllerActor.Decide(request, reply));
        return reply.Task;
    }

    private static async Task<CreateTopicsResponse.CreatableTopicResult> GetTopicResultAsync(
        Task<IResponseMessage> reply) =>
        Assert.Single(((CreateTopicsResponse)await reply.InTime()).Topics);

    /// <summary>Returns when the controller has handled all that it was sent before.</summary>
    private Task<ActorIdentity> DrainMailboxAsync() => _controller.Ask<ActorIdentity>(new Identify(null), Wait.Timeout);

    /// <summary>Builds the image that results from committing the first <paramref name="batches"/> batches.</summary>
    private MetadataImage Commit(int batches = int.MaxValue) =>
        _log.Batches.Take(batches).Aggregate(OneBroker, (image, records) => image.Apply([.. records]));

    private sealed class RecordingLog : ILogger
    {
        public ConcurrentQueue<string> Lines { get; } = [];

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter) =>
            Lines.Enqueue(formatter(state, exception));
    }

    /// <summary>A fake log that records appends. It never commits; the tests send the committed image.</summary>
    private sealed class ScriptedLog(long endOffset) : IMetadataLog
    {
        private readonly SemaphoreSlim _appended = new(0);
        private readonly List<IReadOnlyList<IMessage>> _batches = [];

        public int Epoch { get; set; } = 3;

        public Exception? Failure { get; set; }

        public long EndOffset { get; private set; } = endOffset;

        public long BytesSinceSnapshot => 0;

        public IReadOnlyList<IReadOnlyList<IMessage>> Batches
        {
            get
            {
                lock (_batches)
                {
                    return [.. _batches];
                }
            }
        }

        public long Append(int epoch, IReadOnlyList<IMessage> records)
        {
            if (Failure is { } failure)
            {
                throw failure;
            }

            Assert.Equal(Epoch, epoch);
            lock (_batches)
            {
                _batches.Add(records);
                EndOffset += records.Count;
            }

            _appended.Release();
            return EndOffset - 1;
        }

        public async Task WaitForAppendAsync() =>
            Assert.True(await _appended.WaitAsync(Wait.Timeout), "Waited for an append.");

        public void Truncate()
        {
            lock (_batches)
            {
                EndOffset -= _batches.Sum(batch => batch.Count);
                _batches.Clear();
            }
        }

        public void Start(IMetadataLogListener listener) => throw new NotSupportedException();

        public void WriteSnapshot(MetadataImage image) => throw new NotSupportedException();

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
