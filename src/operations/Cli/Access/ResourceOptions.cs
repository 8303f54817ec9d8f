using System.CommandLine;
using Milena.Client;
using Milena.Operations.Access;

namespace Milena.Cli.Access;

/// <summary>The options that select the resources to which ACLs apply.</summary>
internal sealed class ResourceOptions
{
    private readonly Option<string[]> _topics = CreateResourceOption("--topic", "TOPIC")
        .Completing(ClusterNames.Topics);
    private readonly Option<string[]> _groups = CreateResourceOption("--group", "GROUP")
        .Completing(ClusterNames.Groups);
    private readonly Option<string[]> _transactions = CreateResourceOption("--transactional-id", "ID");
    private readonly Option<bool> _cluster = new("--cluster") { Description = "the cluster as a whole" };

    public IReadOnlyList<Option> All => [_topics, _groups, _transactions, _cluster];

    public AccessScope ReadScope(Session session) => new()
    {
        Topics = session.Get(_topics) ?? [],
        Groups = session.Get(_groups) ?? [],
        TransactionalIds = session.Get(_transactions) ?? [],
        IncludesCluster = session.Get(_cluster),
    };

    /// <summary>Creates one filter per named resource, or a single filter for all resources if none is named.</summary>
    public IEnumerable<AclFilter> CreateFilters(Session session, string? user, AclPattern pattern)
    {
        var principal = user is null ? null : AccessGrant.PrincipalOf(user);
        var scope = ReadScope(session);
        if (scope.IsEmpty)
        {
            return [new AclFilter(Principal: principal)];
        }

        return scope.Resources.Select(
            resource => new AclFilter(resource.Type, resource.Name, principal, Pattern: pattern));
    }

    private static Option<string[]> CreateResourceOption(string name, string helpName) =>
        new(name) { HelpName = helpName, Description = "may be repeated; * for all", DefaultValueFactory = _ => [] };
}

/// <summary>Helpers shared by the user, ACL and quota commands.</summary>
internal static class AccessWords
{
    /// <summary>Adds several options at once, for use in a command's collection initializer.</summary>
    public static void Add(this Command command, IReadOnlyList<Option> options)
    {
        foreach (var option in options)
        {
            command.Add(option);
        }
    }

    /// <summary>Prints each warning once. The command still succeeds.</summary>
    public static void Warn(this Session session, IEnumerable<string> warnings)
    {
        foreach (var warning in warnings.Distinct())
        {
            session.Terminal.Errors.WriteLine($"{CommandTree.Program}: {SafeText.Line(warning)}");
        }
    }

    /// <summary>
    /// Returns the message to print for an empty list. The list may be empty only because ACLs hide resources from this
    /// client, in which case the message says so.
    /// </summary>
    /// <param name="defaultMessage">The message for a client that is allowed to see everything.</param>
    /// <param name="count">
    /// The number of resources that the brokers listed. If it is not zero, no further request is sent.
    /// </param>
    public static async Task<string> DescribeEmptyAsync(
        this Session session, AclResourceType type, int count, string defaultMessage)
    {
        if (count != 0 || session.Output.IsJson)
        {
            return defaultMessage;
        }

        var mayHideResources = await session.Admin.MayHideAsync(type).ConfigureAwait(false);
        return mayHideResources ? DescribeHiddenResources(RuleText.WordOf(type)) : defaultMessage;
    }

    public static string DescribeHiddenResources(string resourceKind) =>
        $"You may see no {resourceKind}. The cluster may have some that your permissions do not cover.";
}
