using System.CommandLine;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Nodes;

namespace Milena.Cli.Clusters;

/// <summary>Shows the plan of an <see cref="INodeChange"/>, asks the user, and takes its steps to the end.</summary>
internal sealed class NodeChangeRun(Session session, Option<bool> yes)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    private string? _lastMessage;

    public bool IsDryRun { get; init; }

    /// <summary>Whether to end, instead of waiting, when the operator must stop a node.</summary>
    public bool EndsBeforeStop { get; init; }

    public bool ReadsMinInSync { get; init; }

    public async Task RunAsync(INodeChange change)
    {
        var administration = new NodeAdministration(session.Admin, session.Health, ReadsMinInSync);
        var layout = await ReadFirstLayoutAsync(administration).ConfigureAwait(false);
        if (change.FindObstacles(layout).ToList() is { Count: > 0 } obstacles)
        {
            throw new CommandException(string.Join('\n', obstacles), ExitCodes.Failure);
        }

        if (change.ChooseStep(layout) is NodeStep.Done done)
        {
            Report("done", $"Nothing is left to do. {done.Message}");
            return;
        }

        foreach (var (index, step) in change.DescribePlan(layout).Index())
        {
            Report("plan", $"{index + 1}. {step}");
        }

        if (IsDryRun)
        {
            return;
        }

        session.Confirm(yes, "This carries out the plan above.");
        try
        {
            await TakeStepsAsync(change, administration, session.Stopped).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (session.Stopped.IsCancellationRequested)
        {
            throw new CommandException(
                "Interrupted. The moves that have begun go on. Run the same command again to finish.",
                ExitCodes.Failure);
        }
    }

    private static string NameState(NodeStep step) => step switch
    {
        NodeStep.AwaitStart => "start",
        NodeStep.AwaitStop => "stop",
        NodeStep.Done => "done",
        _ => "working",
    };

    private async Task<ClusterLayout> ReadFirstLayoutAsync(NodeAdministration administration)
    {
        await session.Health.RequireQuorumAsync("the nodes", CancellationToken.None).ConfigureAwait(false);
        return await administration.ReadLayoutAsync(CancellationToken.None).ConfigureAwait(false)
            ?? throw new CommandException(
                "The controller does not report its voters. It must run Milena and respond to this "
                    + "client, which needs Describe and DescribeConfigs on the cluster. Try: milena doctor",
                ExitCodes.Failure);
    }

    private async Task TakeStepsAsync(INodeChange change, NodeAdministration administration, CancellationToken stopped)
    {
        while (true)
        {
            var step = await TakeStepAsync(change, administration, stopped).ConfigureAwait(false);
            Report(NameState(step), step.Message);
            if (step is NodeStep.Done || (step is NodeStep.AwaitStop && EndsBeforeStop))
            {
                return;
            }

            await Task.Delay(PollInterval, stopped).ConfigureAwait(false);
        }
    }

    /// <summary>Outlasts elections and restarts, which a change of nodes causes itself.</summary>
    private static async Task<NodeStep> TakeStepAsync(
        INodeChange change, NodeAdministration administration, CancellationToken stopped)
    {
        try
        {
            if (await administration.ReadLayoutAsync(stopped).ConfigureAwait(false) is not { } layout)
            {
                return new NodeStep.Wait("Waiting for the controller.");
            }

            var step = change.ChooseStep(layout);
            await administration.PerformStepAsync(step, stopped).ConfigureAwait(false);
            return step;
        }
        catch (ClientException e) when (e.IsRetriable || e.Code == ErrorCode.BrokerNotAvailable)
        {
            return new NodeStep.Wait($"Trying again: {ErrorText.Of(e)}");
        }
    }

    private void Report(string state, string message)
    {
        if (message == _lastMessage)
        {
            return;
        }

        _lastMessage = message;
        session.Output.WriteResult(message, ("state", state), ("message", message));
        session.Output.Flush();
    }
}
