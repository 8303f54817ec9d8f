using System.CommandLine;
using Milena.Cli.Tables;
using Milena.Client;
using Milena.Operations.Access;

namespace Milena.Cli.Access;

/// <summary><c>milena acl</c>: lists, adds, deletes and explains ACLs.</summary>
internal static class AclCommands
{
    private const string PrefixedOptionName = "--prefixed";

    public static Command Create() => new("acl")
    {
        CreateListCommand(),
        CreateAddCommand("allow", "let a user do something", AclPermission.Allow, """
            'produce' and 'consume' stand for all that a producer or consumer needs:
              milena acl allow alice produce --topic orders
              milena acl allow alice consume --topic orders --group billing
            """),
        CreateAddCommand(
            "deny", "keep a user from something, whatever other ACLs allow", AclPermission.Deny, notes: null),
        CreateDeleteCommand(),
        CreateWhyCommand(),
    };

    private static ClusterCommand CreateListCommand()
    {
        var resources = new ResourceOptions();
        var user = CreateUserOption();
        return new ClusterCommand("list", "list ACLs", async session =>
        {
            var rules = await session.Admin
                .ListRulesAsync(resources.CreateFilters(session, session.Get(user), AclPattern.Match))
                .ConfigureAwait(false);
            session.Output.WriteRows(
                rules,
                "There are no such ACLs.",
                new("principal", rule => rule.Principal),
                new(session.Output.TextOrJson("permission", json: "rule"), rule => RuleText.WordOf(rule.Permission)),
                new("operation", rule => AccessGrant.WordOf(rule.Operation)),
                new("resource", rule => RuleText.WordOf(rule.ResourceType)),
                new("name", rule =>
                    rule.Pattern == AclPattern.Prefixed ? $"{rule.ResourceName}..." : rule.ResourceName),
                new("host", rule => rule.Host));
        }, "With the name of a resource, all ACLs are listed that are in force for it: also those for prefixes, and for all.")
        { resources.All, user };
    }

    private static ClusterCommand CreateAddCommand(string name, string summary, AclPermission permission, string? notes)
    {
        var resources = new ResourceOptions();
        var user = new Argument<string>("USER")
        {
            Description = "the authenticated name; Group:NAME for a group of users; * for everybody",
        };
        var operations = new Argument<string[]>("OPERATION")
        {
            Arity = ArgumentArity.OneOrMore,
            Description = "such as read, write, describe, all",
        };
        operations.CompletionSources.Add([.. AccessGrant.Words]);
        var prefix = new Option<bool>(PrefixedOptionName, "--prefix")
        {
            Description = "the names are beginnings of names",
        };
        var host = new Option<string?>("--host") { HelpName = "ADDRESS", Description = "only from this address" };
        return new ClusterCommand(name, summary, async session =>
        {
            IReadOnlyList<AclRule> rules;
            try
            {
                rules = AccessGrant.RulesFor(
                    session.Get(user),
                    session.Get(operations),
                    resources.ReadScope(session) with { ArePrefixes = session.Get(prefix) },
                    permission,
                    session.Get(host) ?? "*");
            }
            catch (FormatException e)
            {
                throw new CommandException(e.Message);
            }

            var added = await session.Admin.CreateAclsAsync(rules).ConfigureAwait(false);
            added.ThrowIfFailed();
            session.Warn(rules.SelectMany(rule => RuleText.WarningsFor(rule, PrefixedOptionName)));
            session.Output.WriteResult(
                $"Added {ErrorText.Count(rules.Count, "ACL")} for {rules[0].Principal}.",
                ("principal", rules[0].Principal),
                ("added", rules.Count));
        }, notes) { user, operations, resources.All, prefix, host };
    }

    private static ClusterCommand CreateDeleteCommand()
    {
        var resources = new ResourceOptions();
        var user = CreateUserOption();
        var yes = Options.Yes();
        var permissionOption = new Option<string?>("--only")
        {
            HelpName = "allow|deny",
            Description = "only ACLs that allow, or that deny",
        };
        permissionOption.OneOf("allow", "deny");
        var operation = new Option<string?>("--operation")
        {
            HelpName = "OPERATION",
            Description = "only ACLs for this operation, such as read",
        };
        operation.OneOf([.. AccessGrant.Operations.Select(AccessGrant.WordOf)]);
        var host = new Option<string?>("--host")
        {
            HelpName = "ADDRESS",
            Description = "only ACLs for this address; * for those for any",
        };
        var prefixed = new Option<bool>(PrefixedOptionName, "--prefix")
        {
            Description = "only ACLs for beginnings of names",
        };
        var literal = new Option<bool>("--literal") { Description = "only ACLs for whole names" };
        return new ClusterCommand("delete", "delete ACLs", async session =>
        {
            if (session.Get(user) is null && resources.ReadScope(session).IsEmpty)
            {
                throw new CommandException("Name a user with --user, or a resource, such as --topic orders.");
            }

            var permission = session.Get(permissionOption) switch
            {
                "allow" => AclPermission.Allow,
                "deny" => AclPermission.Deny,
                _ => AclPermission.Any,
            };
            var pattern = ChoosePattern(session.Get(prefixed), session.Get(literal));
            var selectedOperation = AccessGrant.Operations.FirstOrDefault(
                aclOperation => AccessGrant.WordOf(aclOperation) == session.Get(operation),
                AclOperation.Any);
            var filters = resources.CreateFilters(session, session.Get(user), pattern)
                .Select(
                    filter => filter with
                    {
                        Permission = permission,
                        Pattern = pattern,
                        Operation = selectedOperation,
                        Host = session.Get(host),
                    })
                .ToList();
            var count = (await session.Admin.ListRulesAsync(filters).ConfigureAwait(false)).Count;
            if (count == 0)
            {
                session.Output.WriteResult("There are no such ACLs.", ("deleted", count));
                return;
            }

            session.Confirm(yes, $"This deletes {ErrorText.Count(count, "ACL")}.");
            var deleted = await session.Admin.DeleteAclsAsync(filters).ConfigureAwait(false);
            deleted.ThrowIfFailed();
            session.Output.WriteResult($"Deleted {ErrorText.Count(count, "ACL")}.", ("deleted", count));
        }, "The ACLs of a user, those with a name, or those with both.")
        {
            resources.All, user, permissionOption, operation, host, prefixed, literal, yes,
        };
    }

    private static AclPattern ChoosePattern(bool wantsPrefixed, bool wantsLiteral)
    {
        if (wantsPrefixed == wantsLiteral)
        {
            return AclPattern.Any;
        }

        return wantsPrefixed ? AclPattern.Prefixed : AclPattern.Literal;
    }

    private static ClusterCommand CreateWhyCommand()
    {
        var user = new Argument<string>("USER")
        {
            Description = "the authenticated name; ANONYMOUS for a client without authentication",
        };
        var action = new Argument<string>("ACTION") { Description = "consume or produce; also read or write" };
        action.OneOf(AccessGrant.Consume, AccessGrant.Produce, "read", "write");
        var topic = new Option<string?>("--topic") { HelpName = "TOPIC", Description = "required" }
            .Completing(ClusterNames.Topics);
        var group = new Option<string?>("--group") { HelpName = "GROUP", Description = "the consumer's group" }
            .Completing(ClusterNames.Groups);
        var transaction = new Option<string?>("--transactional-id")
        {
            HelpName = "ID",
            Description = "the producer's transactional id",
        };
        var host = new Option<string?>("--host") { HelpName = "ADDRESS", Description = "the client's IP address" };
        var memberOf = new Option<string[]>("--member-of")
        {
            HelpName = "NAME",
            Description = "a group of users that the client's token names; may be repeated",
            DefaultValueFactory = _ => [],
        };
        return new ClusterCommand("why", "tell why a client may, or may not, use a topic", async session =>
        {
            var query = new AccessQuery(
                session.Get(user),
                Produces: session.Get(action) is AccessGrant.Produce or "write",
                session.Get(topic) ?? throw new CommandException("Name the topic, such as --topic orders."))
            {
                Host = session.Get(host),
                MemberOf = [.. (session.Get(memberOf) ?? []).Select(RemoveGroupPrefix)],
                Group = session.Get(group),
                TransactionalId = session.Get(transaction),
            };
            AccessResult result;
            try
            {
                result = await AccessExplainer.RequestAsync(session.Admin, query).ConfigureAwait(false);
            }
            catch (FormatException e)
            {
                throw new CommandException(e.Message);
            }

            var fixColumn = session.Output.TextOrJson("fix", json: "cure");
            session.Output.WriteDetails(
                ("allowed", result.IsAllowed),
                (session.Output.TextOrJson("result", json: "answer"), result.Summary),
                ("checks", new Table<AccessCheck>(
                    result.Checks, new("needs", check => check.Right), new("allowed", check => check.IsAllowed),
                    new("reason", check => check.Reason))),
                ("cures", new Table<AccessFix>(result.Fixes, new Column<AccessFix>(fixColumn, fix => fix.Command))),
                ("notes", new Table<string>(result.Notes, new Column<string>("note", note => note))));
            return result.IsAllowed ? ExitCodes.Success : ExitCodes.Failure;
        }, """
            It names the ACL that decides or is missing, and the commands that let the client in. Ends with 1 if it may not.
              milena acl why alice consume --topic orders --group billing --host 10.0.0.7
            """) { user, action, topic, group, transaction, host, memberOf };
    }

    private static string RemoveGroupPrefix(string name) => name.Split(':', 2) is ["Group", var group] ? group : name;

    private static Option<string?> CreateUserOption() =>
        new("--user") { HelpName = "USER", Description = "only ACLs for this user" };
}
