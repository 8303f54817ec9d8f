using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;

namespace Milena.Broker.Transactions;

/// <summary>A Milena-specific API that begins or ends this broker's <see cref="CommitPause"/>.</summary>
public sealed class PauseCommitsHandler(CommitPause pause) : GuardedApiHandler<PauseCommitsRequest>(
    ApiKey.PauseCommits, new(0, 0), [new(Operation.Alter, ResourceType.Cluster)])
{
    /// <summary>Half of the transaction timeout of Kafka Streams, the shortest one in common use.</summary>
    private const int MaxDurationMs = 5000;

    protected override ValueTask<IResponseMessage?> HandleAsync(RequestContext context, PauseCommitsRequest request)
    {
        if (request.DurationMs > 0)
        {
            pause.Begin(TimeSpan.FromMilliseconds(Math.Min(request.DurationMs, MaxDurationMs)));
        }
        else
        {
            pause.End();
        }

        return ResponseTo(new PauseCommitsResponse());
    }

    protected override IResponseMessage Reject(PauseCommitsRequest request, short version, ErrorCode error) =>
        new PauseCommitsResponse { ErrorCode = error };
}
