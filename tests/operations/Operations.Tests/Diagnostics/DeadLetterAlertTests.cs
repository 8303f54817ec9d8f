using Milena.Client;
using Milena.Operations.Diagnostics;
using Milena.Support;

namespace Milena.Operations.Tests.Diagnostics;

public sealed class DeadLetterAlertTests
{
    [SkippableFact]
    [FollowsAdvice(typeof(UnwrittenDeadLetters))]
    public async Task A_share_group_is_reported_until_its_dead_letter_topic_takes_records()
    {
        Skip.IfNot(TestProfile.IsNightly, "Starts a node: nightly.");
        using var node = new NodeProcess();
        node.Start();
        var commands = new NodeCommands(node);
        await commands.SucceedAsync("topic create dlq.jobs");
        await commands.SucceedAsync(
            "config set group workers share.auto.offset.reset=earliest errors.deadletterqueue.topic.name=dlq.jobs");
        await using var alerts = new AlertWatch(node.Address);
        await using var client = MilenaClient.Connect(node.Address);
        await client.SendAsync<string, string>("jobs", "key", "bad");
        await using var consumer = client.CreateShareConsumer<string, string>(["jobs"], "workers");
        consumer.Acknowledge(await consumer.NextAsync(Wait.Token()), Acknowledgement.Reject);

        var finding = await alerts.WaitForAlertAsync<UnwrittenDeadLetters>("group.enable to true");
        await commands.SucceedAsync(NodeCommands.ExtractCommand(finding));
        await commands.SucceedAsync("config set topic dlq.jobs errors.deadletterqueue.group.enable=true");
        consumer.Acknowledge(await consumer.NextAsync(Wait.Token()), Acknowledgement.Reject);

        await alerts.AllClearedAsync();
    }
}
