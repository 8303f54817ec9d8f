using Akka.Actor;
using Akka.TestKit.Xunit2;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Milena.Host;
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

/// <summary>Tests, with a fake clock, how a broker reports disk failures to a controller that may be unreachable.</summary>
public sealed class DirectoryFailureReportTests() : TestKit(QuietSystem.LongTimeouts), IAsyncLifetime
{
    private const string ClusterId = "cluster";

    private static readonly string[] Paths =
        [Path.GetFullPath("/data1"), Path.GetFullPath("/data2"), Path.GetFullPath("/data3")];
    private static readonly TimeSpan ReportWithin = TimeSpan.FromMinutes(5);

    private readonly PausingClock _time = new();
    private readonly MetadataStore _metadata = new();
    private readonly LogDirectories _directories = new();
    private readonly Reach _reach = new();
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
            Controller = Sys.ActorOf(Props.Create(() => new Controller(_metadata, _reach))),
            Timeouts = PausingClock.LongRequests,
        };
        _lifecycle = new BrokerLifecycle(
            1, client, _metadata, () => _directories.Offline, _ => [], ReportWithin, _time, NullLogger.Instance,
            reason => _failed.TrySetResult(reason));
        _directories.Failed += (_, _) => _lifecycle.DirectoryFailed();
        await _lifecycle.RegisterAsync(
            new BrokerRegistrationRequest
            {
                BrokerId = 1,
                ClusterId = ClusterId,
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
    public async Task It_ends_with_one_line_when_the_controller_is_not_reached_for_so_long_and_not_before()
    {
        _reach.IsCut = true;
        Fail(0);
        var pause = await _time.NextPauseAsync();
        _time.Advance(ReportWithin - pause);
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
    public async Task It_goes_on_when_the_controller_hears_of_it_late_and_has_as_long_for_the_next()
    {
        await ReportLateAsync(0);
        _time.Advance(2 * ReportWithin);
        await ReportLateAsync(1);
        Assert.False(_failed.Task.IsCompleted);
    }

    [Fact]
    public async Task A_directory_that_fails_just_as_the_controller_hears_of_another_has_as_long_as_that_one()
    {
        _reach.IsCut = true;
        Fail(0);
        var pause = await _time.NextPauseAsync();
        _reach.WhenItHears(() =>
        {
            _time.Advance(2 * ReportWithin);
            Fail(1);
        });
        _reach.IsCut = false;
        _time.Advance(pause);

        await WhenControllerKnowsAsync(1);
        Assert.False(_failed.Task.IsCompleted);
    }

    private void Fail(int directory) =>
        _directories.DiskFailed(Paths[directory], new IOException("Input/output error."));

    private async Task ReportLateAsync(int directory)
    {
        _reach.IsCut = true;
        Fail(directory);
        var pause = await _time.NextPauseAsync();
        _reach.IsCut = false;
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
        private Action? _hears;

        public bool IsCut
        {
            get => _isCut;
            set => _isCut = value;
        }

        /// <summary>Runs the action once, after the controller commits a report and before it responds.</summary>
        public void WhenItHears(Action action) => _hears = action;

        public void Heard() => Interlocked.Exchange(ref _hears, null)?.Invoke();
    }

    /// <summary>Uses the real controller's decision logic, and commits the result immediately.</summary>
    private sealed class Controller : ReceiveActor
    {
        public Controller(MetadataStore metadata, Reach reach)
        {
            var context = new ControllerContext(StaticSettings.Defaults, new Random(1), Guid.NewGuid);
            Receive<ControllerActor.Decide>(message =>
            {
                if (reach.IsCut)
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
                    reach.Heard();
                }

                message.Reply.SetResult(decision.Response);
            });
        }
    }
}
