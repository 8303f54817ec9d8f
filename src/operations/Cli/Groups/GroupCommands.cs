using System.CommandLine;
using Milena.Cli.Access;
using Milena.Cli.Tables;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Groups;

namespace Milena.Cli.Groups;

/// <summary><c>milena group</c>: consumer groups, their offsets and their lag.</summary>
internal static class GroupCommands
{
    public static Command Create() =>
        new("group") { CreateListCommand(), CreateDescribeCommand(), GroupReset.Create(), CreateDeleteCommand() };

    private static ClusterCommand CreateListCommand()
    {
        var text = new Argument<string?>("TEXT")
        {
            Arity = ArgumentArity.ZeroOrOne,
            Description = "only groups with this in their names",
        };
        var state = new Option<string?>("--state")
        {
            HelpName = "STATE",
            Description = "only groups in this state, such as stable or empty",
        };
        state.UsuallyOneOf(
            "stable", "empty", "dead", "assigning", "reconciling", "PreparingRebalance", "CompletingRebalance",
            "NotReady");
        var type = new Option<string?>("--type")
        {
            HelpName = "TYPE",
            Description = "only groups of this type: classic, consumer (the protocol of KIP-848), share or streams"
        };
        type.UsuallyOneOf("classic", "consumer", "share", "streams");
        var byLag = new Option<bool>("--by-lag") { Description = "the greatest lag first" };
        return new ClusterCommand("list", "list groups with their lag", async session =>
        {
            var query = new GroupQuery
            {
                Text = session.Get(text) ?? "",
                State = session.Get(state),
                Type = session.Get(type),
                Take = int.MaxValue,
            };
            if (session.Get(byLag))
            {
                query = query with { Order = GroupOrder.Lag, IsDescending = true };
            }

            var page = await session.Client.FindGroupsAsync(query).ConfigureAwait(false);
            var groups = page.Groups;
            if (page.Problem is not null)
            {
                session.Warn([page.Problem]);
            }

            session.Output.WriteRows(
                groups,
                await session.DescribeEmptyAsync(AclResourceType.Group, groups.Count, "There are no such groups.")
                    .ConfigureAwait(false),
                new("group", group => group.Group.Id),
                new("type", group => group.Group.Type),
                new("state", group => group.Group.State),
                new("members", group => group.Members),
                new("lag", group => group.Lag?.KnownRecords));
        }, "The lag is the number of records that a group has not read yet.") { text, state, type, byLag };
    }

    private static ClusterCommand CreateDescribeCommand()
    {
        var names = CreateGroupsArgument();
        return new ClusterCommand("describe", "show the offsets, lag and members of groups", async session =>
        {
            var lagSince = session.Output.TextOrJson("lag since", json: "unread since");
            foreach (var name in session.Get(names))
            {
                var (group, lag, partitions) = await session.Client.InspectGroupAsync(name, withTimes: true)
                    .ConfigureAwait(false);
                session.Output.WriteDetails(
                    ("group", name),
                    ("type", group.Type),
                    ("state", group.State),
                    ("coordinator", group.Coordinator),
                    ("assignor", group.Assignor),
                    ("lag", lag.KnownRecords),
                    (lagSince, lag.UnreadSince),
                    ("partitions", new Table<GroupPartition>(
                        partitions,
                        new("topic", partition => partition.Partition.Topic),
                        new("partition", partition => partition.Partition.Partition),
                        new("committed", partition => partition.Lag?.Committed),
                        new("end", partition => partition.Lag?.End),
                        new("lag", partition => partition.Lag?.Records),
                        new(lagSince, partition => partition.Lag?.UnreadSince),
                        new("member", partition =>
                            string.Join(',', partition.Members.Select(member => member.ClientId).Distinct())))),
                    ("members", new Table<MemberDescription>(
                        group.Members,
                        new("client", member => member.ClientId),
                        new("host", member => member.Host),
                        new("member", member => member.InstanceId ?? member.Id),
                        new("reads", member =>
                            member.Partitions.Select(partition => $"{partition.Topic}:{partition.Partition}")))));
            }
        }) { names };
    }

    private static ClusterCommand CreateDeleteCommand()
    {
        var names = CreateGroupsArgument();
        var topics = new Option<string[]>("--topic")
        {
            HelpName = "TOPIC",
            Description = "delete only the groups' offsets in this topic; may be repeated",
            DefaultValueFactory = _ => []
        }.Completing(ClusterNames.Topics);
        var yes = Options.Yes();
        return new ClusterCommand("delete", "delete groups and their offsets", async session =>
        {
            var groups = session.Get(names).Distinct().ToList();
            var selectedTopics = session.Get(topics)!;
            if (selectedTopics.Length == 0)
            {
                (await session.Admin.DescribeGroupsAsync(groups).ConfigureAwait(false)).ThrowIfFailed();
                session.Confirm(yes, $"This deletes {QuoteNames(groups)}: their consumers lose their offsets.");
                var deleted = await session.Admin.DeleteGroupsAsync(groups).ConfigureAwait(false);
                ReportDeletedGroups(session, deleted.Succeeded);
                deleted.ThrowIfFailed();
                return;
            }

            session.Confirm(yes, $"This deletes the offsets of {QuoteNames(groups)} in {QuoteNames(selectedTopics)}.");
            foreach (var group in groups)
            {
                var described = await session.Admin.DescribeGroupAsync(group).ConfigureAwait(false);
                foreach (var topic in selectedTopics)
                {
                    await session.Admin.ForgetTopicAsync(described, topic).ConfigureAwait(false);
                }

                session.Output.WriteResult(
                    $"Deleted the offsets of the group '{group}' in {QuoteNames(selectedTopics)}.",
                    ("group", group),
                    ("topics", selectedTopics));
            }
        }, "They must have no members.") { names, topics, yes };
    }

    private static void ReportDeletedGroups(Session session, IEnumerable<string> deleted)
    {
        foreach (var group in deleted)
        {
            session.Output.WriteResult($"Deleted the group '{group}'.", ("group", group));
        }
    }

    private static Argument<string[]> CreateGroupsArgument() =>
        new Argument<string[]>("GROUP") { Arity = ArgumentArity.OneOrMore }.Completing(ClusterNames.Groups);

    private static string QuoteNames(IEnumerable<string> names) => string.Join(", ", names.Select(name => $"'{name}'"));
}
