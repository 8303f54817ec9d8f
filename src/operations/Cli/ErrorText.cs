using Milena.Client;
using Milena.Model;

namespace Milena.Cli;

/// <summary>Turns a cluster's errors into plain sentences that say what to do.</summary>
internal static class ErrorText
{
    public static string Of(ClientException error)
    {
        if (error.Code == ErrorCode.MessageTooLarge)
        {
            return ExplainMessageTooLarge(error.Message);
        }

        if (ExplainErrorCode(error.Code) is not { } explanation)
        {
            return error.Message;
        }

        var isNotFound = error.Code is ErrorCode.UnknownTopicOrPartition or ErrorCode.UnknownTopicId
            or ErrorCode.GroupIdNotFound or ErrorCode.TransactionalIdNotFound;
        var nameEnd = error.Message.LastIndexOf("': ", StringComparison.Ordinal);
        if (isNotFound && nameEnd > 0)
        {
            // Replace the broker's message with one that names the command for listing what exists.
            return $"{error.Message[..nameEnd]}': {explanation}.";
        }

        return error.Message.Replace($": {error.Code}.", $": {explanation}.", StringComparison.Ordinal);
    }

    /// <summary>Only for a command that the user has ended with a signal.</summary>
    public static CommandException CreateStoppedError() => new("Stopped before the work was done.", ExitCodes.Failure);

    /// <param name="error">A timeout, or a cancellation that the user has not caused.</param>
    public static string OfTimeout(Exception error)
    {
        const string summary = "A request has timed out before the work was done.";
        var timeout = error as TimeoutException ?? error.InnerException as TimeoutException;
        return timeout is null ? summary : $"{summary} {timeout.Message}";
    }

    /// <summary>Formats a count with a singular or plural noun: <c>1 broker</c>, <c>2 brokers</c>.</summary>
    public static string Count(long number, string noun) => $"{number} {noun}{(number == 1 ? "" : "s")}";

    /// <summary>
    /// Replaces the C# option name in the client's message with the Kafka setting name that command-line users know.
    /// </summary>
    private static string ExplainMessageTooLarge(string message)
    {
        const string appendLimit = $"the producer's {nameof(ProducerOptions.MaxRequestBytes)}";
        if (message.Contains(appendLimit, StringComparison.Ordinal))
        {
            return message.Replace(appendLimit, "max.request.size", StringComparison.Ordinal);
        }

        if (message.EndsWith($"({nameof(ProducerOptions.MaxRequestBytes)}).", StringComparison.Ordinal))
        {
            return message.Replace(
                $" ({nameof(ProducerOptions.MaxRequestBytes)}).",
                ". Set max.request.size in a file, and name it with --config.",
                StringComparison.Ordinal);
        }

        return $"{message.TrimEnd('.')}. The topic's setting max.message.bytes says how large a record may be.";
    }

    /// <summary>An explanation of an error code; null if the code's name is clear enough.</summary>
    private static string? ExplainErrorCode(ErrorCode code) => code switch
    {
        ErrorCode.UnknownTopicOrPartition or ErrorCode.UnknownTopicId =>
            "there is none. 'milena topic list' shows what there is",
        ErrorCode.GroupIdNotFound => "there is none. 'milena group list' shows what there is",
        ErrorCode.TransactionalIdNotFound => "there is none. 'milena transaction list' shows what there is",
        ErrorCode.NonEmptyGroup => "it has members. Stop its consumers first",
        ErrorCode.GroupSubscribedToTopic => "its members read the topic. Stop its consumers first",
        ErrorCode.LogDirNotFound => "the broker has no such directory. 'milena partition directories' shows them",
        ErrorCode.UnsupportedVersion => "this cluster cannot do that",
        ErrorCode.TopicAuthorizationFailed or ErrorCode.GroupAuthorizationFailed
            or ErrorCode.ClusterAuthorizationFailed => "you may not do that",
        ErrorCode.NotController or ErrorCode.LeaderNotAvailable or ErrorCode.CoordinatorNotAvailable =>
            "the cluster has no leader for it at the moment. Try again",
        ErrorCode.DelegationTokenOwnerMismatch =>
            "only its owner, its requester and its renewers may do that, and a super user may not. "
                + "Log in as one of them with --config",
        ErrorCode.DelegationTokenRequestNotAllowed =>
            "anonymous clients and token holders cannot manage tokens, and a client with OAuth groups cannot create "
                + "its own. Log in with a current password or a certificate, by --config",
        _ => null,
    };
}
