using Milena.Coordinators.Runtime;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Share;

/// <summary>Holds back the responses of the steps that flush the log, until the flush has ended.</summary>
internal sealed class FlushedReplies
{
    private readonly Dictionary<FlushShareLog, (object ReplyTo, IResponseMessage Response)> _waiting =
        new(ReferenceEqualityComparer.Instance);

    public void SendOrHoldReply(object replyTo, IResponseMessage response, CoordinatorEffects effects)
    {
        if (effects.Calls.OfType<FlushShareLog>().FirstOrDefault() is { } flush)
        {
            _waiting.Add(flush, (replyTo, response));
        }
        else
        {
            effects.Reply(replyTo, response);
        }
    }

    public void CompleteFlush(FlushShareLog flush, CoordinatorEffects effects)
    {
        if (_waiting.Remove(flush, out var reply))
        {
            effects.Reply(reply.ReplyTo, reply.Response);
        }
    }

    /// <summary>Sends the waiting requests on to the next coordinator.</summary>
    public void FailReplies(CoordinatorEffects effects)
    {
        foreach (var (replyTo, response) in _waiting.Values)
        {
            SetError(response, ErrorCode.NotCoordinator);
            effects.Reply(replyTo, response);
        }

        _waiting.Clear();
    }

    private static void SetError(IResponseMessage response, ErrorCode error)
    {
        switch (response)
        {
            case InitializeShareGroupStateResponse initialize:
                initialize.Results.ForEach(topic => topic.Partitions.ForEach(result => result.ErrorCode = error));
                break;
            case WriteShareGroupStateResponse write:
                write.Results.ForEach(topic => topic.Partitions.ForEach(result => result.ErrorCode = error));
                break;
            default:
                throw new ArgumentException($"{response.GetType().Name} never waits for a flush.", nameof(response));
        }
    }
}
