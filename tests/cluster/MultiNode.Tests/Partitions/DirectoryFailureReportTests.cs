using Akka.Actor;
using Akka.TestKit.Xunit2;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Milena.Host;
using Milena.Host.Services;
using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Metadata.Log;
using Milena.Protocol;
using Milena.Replication;
using Milena.Settings;
using Milena.Storage;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Partitions;

/// <summary>
/// Tests, with a fake clock, how a broker reports disk failures to a controller that may be unreachable.
/// </summary>
public sealed class DirectoryFailureReportTests() : TestKit(QuietSystem.LongTimeouts), IAsyncLifetime
{
    private const string ClusterId = "cluster";

    private static readonly string[] Paths =
        [Path.GetFullPath("/data1"), Path.GetFullPath("/data2"), Path.GetFullPath("/data3")];
    private static readonly TimeSpan ReportTimeout = TimeSpan.FromMinutes(5);

    private readonly PausingClock _time = new();
    private readonly MetadataStore _metadata = new();
    private readonly LogDirectories _directories = new();
    private readonly Reach _connection = new();
    private readonly TaskCompletionSource<string> _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private BrokerLifecycle _lifecycle = null!;

    public async Task InitializeAsync()
    {
        var environment = new LogEnvironment(new FaultyDisk(), new FakeTimeProvider(), new Random(1), _directories);
        foreach (var path in Paths)
        {
            Assert.True(
                LogDirectory.TryOpen(path, ClusterId, 1, environment, out var directory, out var problem), problem);
            _directories.Add(directory!);
        }

        var client = new ControllerClient
        {
            Controller = Sys.ActorOf(Props.Create(() => new Controller(_metadata, _connection))),
            Timeouts = PausingClock.LongRequests,
        };
        _lifecycle = new BrokerLifecycle(
            1, client, _metadata, () => _directories.Offline, _ => [], ReportTimeout, _time, NullLogger.Instance,
            reason => _failed.TrySetResult(reason));
        _directories.Failed += (_, _) => _lifecycle.DirectoryFailed();
        await _lifecycle.RegisterAsync(
            new BrokerRegistrationRequest
            {
                BrokerId = 1,
                ClusterId = ClusterId,
                Features = [.. RegistrationService.GetSupportedFeatures(StaticSettings.Defaults)],
                LogDirs = [.. _directories.OnlineIds],
            },
            default);
        await _lifecycle.WhenUnfencedAsync(default).InTime();
    }

    public async Task DisposeAsync()
    {
        await _lifecycle.DisposeAsync();
        _directories.Dispose();
    }

    [Fact]
    public async Task The_broker_fails_only_after_the_controller_is_unreachable_for_the_whole_timeout()
    {
        _connection.IsDisconnected = true;
        FailDirectory(0);
        var pause = await _time.NextPauseAsync();
        _time.Advance(ReportTimeout - pause);
        await _time.NextPauseAsync();
        Assert.False(_failed.Task.IsCompleted);

        _time.Advance(pause);

        Assert.Equal(
            $"The disk under {Path.GetFullPath(Paths[0])} failed, and the controller could not be notified within 300000 ms "
            + "(log.dir.failure.timeout.ms): until it knows, "
            + "no other node leads its partitions. Fix the disk, or the connection to the controller, and start the node again.",
            await _failed.Task.InTime());
    }

    [Fact]
    public async Task A_late_report_keeps_the_broker_running_and_the_next_failure_gets_a_full_timeout()
    {
        await ReportLateAsync(0);
        _time.Advance(2 * ReportTimeout);
        await ReportLateAsync(1);
        Assert.False(_failed.Task.IsCompleted);
    }

    [Fact]
    public async Task A_directory_that_fails_during_another_report_gets_a_full_timeout()
    {
        _connection.IsDisconnected = true;
        FailDirectory(0);
        var pause = await _time.NextPauseAsync();
        _connection.OnNextCommit(() =>
        {
            _time.Advance(2 * ReportTimeout);
            FailDirectory(1);
        });
        _connection.IsDisconnected = false;
        _time.Advance(pause);

        await WhenControllerKnowsAsync(1);
        Assert.False(_failed.Task.IsCompleted);
    }

    private void FailDirectory(int directory) =>
        _directories.DiskFailed(Paths[directory], new IOException("Input/output error."));

    private async Task ReportLateAsync(int directory)
    {
        _connection.IsDisconnected = true;
        FailDirectory(directory);
        var pause = await _time.NextPauseAsync();
        _connection.IsDisconnected = false;
        _time.Advance(pause);
        await WhenControllerKnowsAsync(directory);
    }

    private Task WhenControllerKnowsAsync(int directory) => Wait.WhenAsync(
        _metadata.NextChange,
        () => !_metadata.Current.Brokers[1].LogDirectories.Contains(_directories.All[directory].Identity.DirectoryId));

    /// <summary>The simulated connection between the broker and the controller.</summary>
    private sealed class Reach
    {
        private volatile bool _isCut;
        private Action? _onCommit;

        public bool IsDisconnected
        {
            get => _isCut;
            set => _isCut = value;
        }

        /// <summary>Runs the action once, after the controller commits a report and before it responds.</summary>
        public void OnNextCommit(Action action) => _onCommit = action;

        public void NotifyCommitted() => Interlocked.Exchange(ref _onCommit, null)?.Invoke();
    }

    /// <summary>Uses the real controller's decision logic, and commits the result immediately.</summary>
    private sealed class Controller : ReceiveActor
    {
        public Controller(MetadataStore metadata, Reach reach)
        {
            var context = new ControllerContext(StaticSettings.Defaults, new Random(1), Guid.NewGuid);
            Receive<ControllerActor.Decide>(message =>
            {
                if (reach.IsDisconnected)
                {
                    message.Reply.SetException(new NotControllerException("The controller is not reached."));
                    return;
                }

                var image = metadata.Current;
                var decision = message.Request switch
                {
                    BrokerRegistrationRequest registration =>
                        RegisterBrokerDecision.Decide(image, registration, context, image.Offset + 1, ClusterId),
                    BrokerHeartbeatRequest beat => BrokerHeartbeatDecision.Decide(image, beat, context),
                    var other =>
                        throw new InvalidOperationException($"A broker's lifecycle asks for {other.GetType().Name}."),
                };
                if (decision.Records.Count > 0)
                {
                    metadata.Apply(
                        decision.Records, image.Offset + decision.Records.Count, epoch: 1, isSnapshot: false);
                    reach.NotifyCommitted();
                }

                message.Reply.SetResult(decision.Response);
            });
        }
    }
}
