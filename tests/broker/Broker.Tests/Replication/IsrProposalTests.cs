using Akka.Actor;
using Microsoft.Extensions.Time.Testing;
using Milena.Metadata.Log;
using Milena.Protocol;
using Milena.Replication;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>Tests what a leader logs while its ISR changes cannot reach a controller.</summary>
public sealed class IsrProposalTests
{
    [Fact]
    public async Task Pending_ISR_changes_are_logged_immediately_and_then_once_a_minute()
    {
        using var logs = new CapturedLogs();
        var time = new LeapingTime();
        var controller = new AwayFor(TimeSpan.FromSeconds(90), time);
        using var proposals = new IsrProposals(1, () => 1, controller, time, logs);
        proposals.Submit(new ReplicaId(Guid.NewGuid(), 0, 1), new IsrProposal(0, 0, []), ActorRefs.Nobody);
        await controller.Back.InTime();
        Assert.Equal(2, logs.Messages.Count);
        Assert.All(
            logs.Messages,
            message =>
                Assert.StartsWith("Changes of the in-sync replicas of 1 partitions wait for the controller", message));
    }

    /// <summary>A clock that jumps to the end of each wait.</summary>
    private sealed class LeapingTime : FakeTimeProvider
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            Advance(dueTime);
            return System.CreateTimer(callback, state, TimeSpan.Zero, period);
        }
    }

    /// <summary>A controller that is unavailable for the given time, and then accepts but never responds.</summary>
    private sealed class AwayFor(TimeSpan duration, TimeProvider time) : IPartitionController
    {
        private readonly long _began = time.GetTimestamp();
        private readonly TaskCompletionSource _back = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task Back => _back.Task;

        public Task<AlterPartitionResponse> AlterAsync(AlterPartitionRequest request, TimeSpan timeout)
        {
            if (time.GetElapsedTime(_began) < duration)
            {
                throw new NotControllerException("No controller is known.");
            }

            _back.TrySetResult();
            return new TaskCompletionSource<AlterPartitionResponse>().Task;
        }

        public Task<AssignReplicasToDirsResponse> AssignAsync(AssignReplicasToDirsRequest request, TimeSpan timeout) =>
            throw new NotSupportedException();

        public Task<ReportLossesResponse> ReportAsync(ReportLossesRequest request, TimeSpan timeout) =>
            throw new NotSupportedException();
    }
}
