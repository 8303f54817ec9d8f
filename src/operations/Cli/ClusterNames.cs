using System.CommandLine.Completions;
using Milena.Client;
using Milena.Operations;

namespace Milena.Cli;

/// <summary>
/// Names of topics, groups and brokers for shell completion. Empty if the cluster does not respond quickly.
/// </summary>
internal static class ClusterNames
{
    private static readonly TimeSpan Timeout = ResponseTimeout.FromSeconds(2);

    public static IEnumerable<string> Topics(CompletionContext context) =>
        QueryNames(context, async (session, cancellation) =>
            (await session.Admin.ListTopicsAsync(cancellation: cancellation).ConfigureAwait(false))
                .Select(topic => topic.Name));

    public static IEnumerable<string> Groups(CompletionContext context) =>
        QueryNames(context, async (session, cancellation) =>
            (await session.Admin.ListGroupsAsync(cancellation: cancellation).ConfigureAwait(false))
                .Select(group => group.Id));

    public static IEnumerable<string> Brokers(CompletionContext context) =>
        QueryNames(context, async (session, cancellation) =>
            (await session.Admin.DescribeClusterAsync(cancellation: cancellation).ConfigureAwait(false))
                .Brokers.Select(broker => $"{broker.Id}"));

    public static IEnumerable<string> QueryNames(
        CompletionContext context, Func<Session, CancellationToken, Task<IEnumerable<string>>> query)
    {
        if (context.ParseResult.CommandResult.Command is not ClusterCommand command)
        {
            return [];
        }

        return Task.Run<string[]>(async () =>
        {
            using var stop = new CancellationTokenSource(Timeout);
            await using var session =
                new Session(context.ParseResult, command.Shared, new Terminal(TextWriter.Null, TextWriter.Null));
            try
            {
                var names = query(session, stop.Token);
                var firstCompleted = await Task.WhenAny(names, session.Unreachable).ConfigureAwait(false);
                if (firstCompleted != names)
                {
                    return [];
                }

                return [.. await names.ConfigureAwait(false)];
            }
            catch (Exception e) when (e is ClientException or OperationCanceledException or CommandException)
            {
                // Print no error: it would appear in the middle of the line that the user is typing.
                return [];
            }
        }).GetAwaiter().GetResult();
    }
}
