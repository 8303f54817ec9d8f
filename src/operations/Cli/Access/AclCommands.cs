using System.CommandLine;
using Milena.Cli.Tables;
using Milena.Client;
using Milena.Operations.Access;

namespace Milena.Cli.Access;

/// <summary><c>milena acl</c>: what users may do.</summary>
internal static class AclCommands
{
    public static Command Create() => new("acl")
    {
        List(),
        Add("allow", "let a user do something", AclPermission.Allow, """
            'produce' and 'consume' stand for all that a producer or consumer needs:
              milena acl allow alice produce --topic orders
              milena acl allow alice consume --topic orders --group billing
            """),
        Add("deny", "keep a user from something, whatever other rules allow", AclPermission.Deny, null),
        Delete(),
    };

    private static ClusterCommand List()
    {
        var (resources, user) = (new ResourceOptions(), User());
        return new ClusterCommand("list", "list rules", async session =>
        {
            var rules = new HashSet<AclRule>();
            foreach (var filter in resources.Filters(session, session.Get(user), AclPattern.Match))
            {
                rules.UnionWith(await session.Admin.DescribeAclsAsync(filter).ConfigureAwait(false));
            }

            session.Output.Rows(
                [
                    .. rules.OrderBy(rule => rule.Principal, StringComparer.Ordinal)
                        .ThenBy(rule => rule.ResourceType)
                        .ThenBy(rule => rule.ResourceName, StringComparer.Ordinal)
                        .ThenBy(rule => rule.Operation)
                ],
                "There are no such rules.",
                new("principal", rule => rule.Principal),
                new("rule", rule => rule.Permission == AclPermission.Deny ? "deny" : "allow"),
                new("operation", rule => AccessGrant.WordOf(rule.Operation)),
                new("resource", rule => AccessWords.Of(rule.ResourceType)),
                new("name", rule => rule.Pattern == AclPattern.Prefixed ? $"{rule.ResourceName}..." : rule.ResourceName),
                new("host", rule => rule.Host));
        }, "With the name of a resource, all rules are listed that are in force for it: also those for prefixes, and for all.")
        { resources.All, user };
    }

    private static ClusterCommand Add(string name, string summary, AclPermission permission, string? notes)
    {
        var resources = new ResourceOptions();
        var user = new Argument<string>("USER") { Description = "as it logs in; * for everybody" };
        var operations = new Argument<string[]>("OPERATION") { Arity = ArgumentArity.OneOrMore, Description = "such as read, write, describe, all" };
        operations.CompletionSources.Add([.. AccessGrant.Words]);
        var prefix = new Option<bool>("--prefix") { Description = "the names are beginnings of names" };
        var host = new Option<string?>("--host") { HelpName = "ADDRESS", Description = "only from this address" };
        return new ClusterCommand(name, summary, async session =>
        {
            IReadOnlyList<AclRule> rules;
            try
            {
                rules = AccessGrant.RulesFor(
                    session.Get(user),
                    session.Get(operations),
                    resources.Scope(session) with { ArePrefixes = session.Get(prefix) },
                    permission,
                    session.Get(host) ?? "*");
            }
            catch (FormatException e)
            {
                throw new CommandException(e.Message);
            }

            var added = await session.Admin.CreateAclsAsync(rules).ConfigureAwait(false);
            added.ThrowIfFailed();
            session.Output.Done(
                $"Added {rules.Count} rule{(rules.Count == 1 ? "" : "s")} for {rules[0].Principal}.",
                ("principal", rules[0].Principal),
                ("added", rules.Count));
        }, notes) { user, operations, resources.All, prefix, host };
    }

    private static ClusterCommand Delete()
    {
        var (resources, user, yes) = (new ResourceOptions(), User(), Options.Yes());
        var only = new Option<string?>("--only") { HelpName = "allow|deny", Description = "only rules that allow, or that deny" };
        only.AcceptOnlyFromAmong("allow", "deny");
        return new ClusterCommand("delete", "delete rules", async session =>
        {
            if (session.Get(user) is null && resources.Scope(session).IsEmpty)
            {
                throw new CommandException("Name a user with --user, or a resource, such as --topic orders.");
            }

            var permission = session.Get(only) switch { "allow" => AclPermission.Allow, "deny" => AclPermission.Deny, _ => AclPermission.Any };
            var filters = resources.Filters(session, session.Get(user), AclPattern.Any)
                .Select(filter => filter with { Permission = permission })
                .ToList();
            var count = 0;
            foreach (var filter in filters)
            {
                count += (await session.Admin.DescribeAclsAsync(filter).ConfigureAwait(false)).Count;
            }

            if (count > 0)
            {
                session.Confirm(yes, $"This deletes {count} rule{(count == 1 ? "" : "s")}.");
                (await session.Admin.DeleteAclsAsync(filters).ConfigureAwait(false)).ThrowIfFailed();
            }

            session.Output.Done(count == 0 ? "There are no such rules." : $"Deleted {count} rule{(count == 1 ? "" : "s")}.", ("deleted", count));
        }, "The rules of a user, those with a name, or those with both.") { resources.All, user, only, yes };
    }

    private static Option<string?> User() => new("--user") { HelpName = "USER", Description = "only rules for this user" };
}
