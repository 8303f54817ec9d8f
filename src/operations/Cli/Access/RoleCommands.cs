using System.CommandLine;
using Milena.Client;
using Milena.Operations.Access;

namespace Milena.Cli.Access;

/// <summary><c>milena role</c>: grants and revokes predefined sets of ACLs.</summary>
internal static class RoleCommands
{
    private const string PrefixedOptionName = "--prefixed";

    public static Command Create() => new("role")
    {
        CreateListCommand(),
        CreateDescribeCommand(),
        CreateChangeCommand("grant", "give a user or a group a role", GrantRoleAsync, """
            A role is a set of ordinary ACLs, which other tools see too.
              milena role grant Group:billing DeveloperRead --topic orders --group billing
              milena role grant alice ResourceOwner --topic eu- --prefixed
              milena role grant Group:ops Operator
            """),
        CreateChangeCommand(
            "revoke",
            "take a role back",
            RevokeRoleAsync,
            "Deletes the role's ACLs, except those that another role of the same user needs."),
    };

    private static ClusterCommand CreateListCommand()
    {
        var user = new Option<string?>("--user")
        {
            HelpName = "USER",
            Description = "only the roles of this user, or of Group:NAME",
        };
        return new ClusterCommand("list", "list the roles that users and groups have", async session =>
        {
            var principal = session.Get(user) is { } name ? AccessGrant.PrincipalOf(name) : null;
            var rules = await session.Admin.ListRulesAsync([new AclFilter(Principal: principal)]).ConfigureAwait(false);
            session.Output.WriteRows(
                RoleBinding.In(rules),
                "The ACLs make up no such roles.",
                new("principal", binding => binding.Principal),
                new("role", binding => binding.Role.Name),
                new("on", binding => binding.Resource));
        }, "A principal has a role if it has all ACLs of that role, however they were added.") { user };
    }

    private static ClusterCommand CreateDescribeCommand() => new("describe", "show what each role allows", session =>
    {
        session.Output.WriteRows(
            Role.Predefined,
            "",
            new("role", role => role.Name),
            new("may", role => role.Summary),
            new("topic", role => FormatOperations(role, AclResourceType.Topic)),
            new("group", role => FormatOperations(role, AclResourceType.Group)),
            new("transactional id", role => FormatOperations(role, AclResourceType.TransactionalId)),
            new("cluster", role => FormatOperations(role, AclResourceType.Cluster)));
        return Task.CompletedTask;
    });

    private static string FormatOperations(Role role, AclResourceType type) =>
        string.Join(',', (role.Rights.GetValueOrDefault(type) ?? []).Select(AccessGrant.WordOf));

    private static ClusterCommand CreateChangeCommand(
        string name, string summary, Func<Session, Role, IReadOnlyList<AclRule>, Task> change, string notes)
    {
        var resources = new ResourceOptions();
        var user = new Argument<string>("USER")
        {
            Description = "the authenticated name; Group:NAME for a group of users",
        };
        var role = new Argument<string>("ROLE") { Description = "such as DeveloperRead" };
        role.CompletionSources.Add([.. Role.Predefined.Select(predefined => predefined.Name)]);
        var prefix = new Option<bool>(PrefixedOptionName, "--prefix")
        {
            Description = "the names are beginnings of names",
        };
        return new ClusterCommand(name, summary, session =>
        {
            try
            {
                var selectedRole = Role.Named(session.Get(role));
                var scope = resources.ReadScope(session) with { ArePrefixes = session.Get(prefix) };
                return change(session, selectedRole, selectedRole.RulesFor(session.Get(user), scope));
            }
            catch (FormatException e)
            {
                throw new CommandException(e.Message);
            }
        }, notes) { user, role, resources.All, prefix };
    }

    private static async Task GrantRoleAsync(Session session, Role role, IReadOnlyList<AclRule> rules)
    {
        (await session.Admin.CreateAclsAsync(rules).ConfigureAwait(false)).ThrowIfFailed();
        session.Warn(rules.SelectMany(rule => RuleText.WarningsFor(rule, PrefixedOptionName)));
        session.Output.WriteResult(
            $"{rules[0].Principal} has the role {role.Name}, as {FormatAclCount(rules.Count)}.",
            ("principal", rules[0].Principal),
            ("role", role.Name),
            ("rules", rules.Count));
    }

    private static async Task RevokeRoleAsync(Session session, Role role, IReadOnlyList<AclRule> rules)
    {
        var principal = rules[0].Principal;
        var currentRules = await session.Admin.ListRulesAsync([new(Principal: principal)]).ConfigureAwait(false);
        var (rulesToDelete, overlappingRoles) = RoleBinding.Revoke(rules, currentRules);
        if (rulesToDelete.Count == 0 && overlappingRoles.Count == 0)
        {
            throw new CommandException(
                $"{principal} has no ACL of {role.Name} for that. Its roles are listed by: milena role list");
        }

        if (rulesToDelete.Count == 0)
        {
            throw new CommandException(
                $"{principal} has these ACLs as {overlappingRoles[0].Role.Name}: revoke that role.");
        }

        foreach (var rule in rulesToDelete)
        {
            await session.Admin.DeleteRuleAsync(rule).ConfigureAwait(false);
        }

        session.Output.WriteResult(
            $"Deleted {FormatAclCount(rulesToDelete.Count)} of {role.Name} for {principal}."
                + string.Concat(
                    overlappingRoles.Select(other => $" Those that {other.Role.Name} on {other.Resource} needs stay.")),
            ("principal", principal),
            ("role", role.Name),
            ("deleted", rulesToDelete.Count));
    }

    private static string FormatAclCount(int rules) => ErrorText.Count(rules, "ACL");
}
