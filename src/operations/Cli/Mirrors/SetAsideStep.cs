using System.CommandLine;
using Milena.Client;
using Milena.Operations.Mirrors;
using Milena.Wire;

namespace Milena.Cli.Mirrors;

/// <summary>The part of <c>milena mirror back</c> that removes the source's extra records.</summary>
internal sealed class SetAsideStep
{
    public Option<bool> Option { get; } = new("--set-aside")
    {
        Description = "save the records that only the source has in new topics here, and remove them there",
    };

    public Option<bool> Yes { get; } = Options.Yes();

    public async Task RunIfRequestedAsync(
        Session session, MirrorDescription mirror, IReadOnlyList<string> topics, TimeSpan timeout, bool isDryRun)
    {
        var following = mirror.Topics.Where(topic => topic.State == MirrorState.Following).Select(topic => topic.Name);
        var names = topics.Except(following).ToList();
        if (!session.Get(Option) || names.Count == 0)
        {
            return;
        }

        var records = $"the records of {string.Join(", ", names)} that only the source has";
        if (isDryRun)
        {
            session.Output.WriteResult(
                $"Would save {records}, and remove them there.", ("topics", names), ("dry run", true));
            return;
        }

        session.Confirm(Yes, $"This saves {records} here, removes them there, and moves its groups back.");
        try
        {
            var done = await session.Admin.SetAsideSourceRecordsAsync(mirror.Name, names, timeout, session.Stopped)
                .ConfigureAwait(false);
            foreach (var topic in done)
            {
                session.Output.WriteResult($"{topic.Name}: {topic.Note}", ("topic", topic.Name), ("note", topic.Note));
            }
        }
        catch (MirrorRejectedException e)
        {
            throw new CommandException(e.Message, ExitCodes.Failure);
        }
        catch (Exception e) when (e is TimeoutException or OperationCanceledException)
        {
            var reason = e is TimeoutException ? $"{e.Message}\n" : "";
            throw new CommandException(
                $"{reason}The cluster continues. To wait again, repeat the command. "
                + $"To withdraw it: milena mirror switch {mirror.Name} {string.Join(' ', names)} --now",
                ExitCodes.Failure);
        }
    }
}
