using Milena.Client;
using Milena.Model;
using Milena.Security.Rules;

namespace Milena.Operations.Access;

/// <summary>Removes a user with its ACLs, so that a new user of that name inherits no permission.</summary>
public static class UserDeletion
{
    extension(AdminClient admin)
    {
        /// <summary>Returns the warnings to show before deleting a user; null if there is nothing to delete.</summary>
        public async Task<IReadOnlyList<string>?> WarnOfDeletingAsync(
            string user, CancellationToken cancellation = default)
        {
            var users = await admin.DescribeScramUsersAsync(cancellation).ConfigureAwait(false);
            var plan = await PlanRulesAsync(admin, user, cancellation).ConfigureAwait(false);
            List<AclRule> denials = [.. plan.FirstDenials, .. plan.LastDenials];
            var hasPassword = users.ContainsKey(user);
            if (!hasPassword && plan.Obsolete.Count == 0 && denials.Count == 0)
            {
                return null;
            }

            var policies = await admin.ListPoliciesAsync(cancellation).ConfigureAwait(false);
            var warnings = new List<string>();
            if (policies.Any(policy => policy.Policy.SuperUsers.Contains($"User:{user}")))
            {
                warnings.Add($"{user} is one of super.users, which may do everything.");
            }

            if (!hasPassword)
            {
                warnings.Add(
                    $"{user} has no password in the cluster. End its login where that comes from: "
                        + "sasl.jaas.config, a directory, an identity provider or a certificate.");
            }
            else if (users.Count == 1)
            {
                warnings.Add(
                    "It is the last user with a password: a cluster without any makes that of milena.add-scram again, "
                        + "where its nodes have this setting.");
            }

            var tokens = await CountLiveTokensAsync(admin, $"User:{user}", cancellation).ConfigureAwait(false);
            if (tokens > 0)
            {
                warnings.Add(
                    $"{user} owns, has requested or may renew {tokens} delegation token{(tokens == 1 ? "" : "s")}. "
                        + "A Milena cluster ends them with the user.");
            }

            if (denials.Count > 0)
            {
                warnings.Add(
                    $"{user} keeps ACLs that deny it {string.Join(", ", denials.Select(RuleText.ResourceOf).Distinct())}. "
                        + "Otherwise its connectors and queries could use what is open to everybody or to a group.");
            }

            return warnings;
        }

        /// <summary>Deletes the passwords and the ACLs of a user. Its quotas stay.</summary>
        /// <remarks>
        /// Permissions go before the passwords, so that an interrupted call can be repeated. Denials go last, and so
        /// does the permission for this call, which may be the user's own.
        /// </remarks>
        public async Task DeleteUserAsync(string user, CancellationToken cancellation = default)
        {
            var plan = await PlanRulesAsync(admin, user, cancellation).ConfigureAwait(false);
            await CreateRulesAsync(admin, plan.FirstDenials, cancellation).ConfigureAwait(false);
            var rulesByIsLast = plan.Obsolete.ToLookup(
                rule => rule.Permission == AclPermission.Deny || AllowsChangingAcls(rule));
            await DeleteRulesAsync(admin, rulesByIsLast[false], cancellation).ConfigureAwait(false);
            await admin.DeletePasswordsAsync(user, cancellation).ConfigureAwait(false);
            await DeleteRulesAsync(admin, rulesByIsLast[true], cancellation).ConfigureAwait(false);
            await CreateRulesAsync(admin, plan.LastDenials, cancellation).ConfigureAwait(false);
        }

        /// <summary>Deletes the passwords of a user. Its ACLs stay.</summary>
        public async Task DeletePasswordsAsync(string user, CancellationToken cancellation = default)
        {
            var users = await admin.DescribeScramUsersAsync(cancellation).ConfigureAwait(false);
            foreach (var credential in users.GetValueOrDefault(user) ?? [])
            {
                await admin.DeleteScramPasswordAsync(user, credential.Mechanism, cancellation).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Whether the rule lets its principal change ACLs and passwords.</summary>
    public static bool AllowsChangingAcls(AclRule rule) =>
        rule is
        {
            ResourceType: AclResourceType.Cluster,
            Permission: AclPermission.Allow,
            Operation: AclOperation.All or AclOperation.Alter,
        };

    /// <remarks>
    /// The user's connectors and queries outlive it, and it may have another login. So it is denied what everybody or
    /// a group may do, and the resources that would be open without its rules.
    /// </remarks>
    private static async Task<RulePlan> PlanRulesAsync(AdminClient admin, string user, CancellationToken cancellation)
    {
        var principal = $"User:{user}";
        if (principal == AccessRule.Everyone)
        {
            return new RulePlan([], [], []);
        }

        var rules = await admin.FindRulesAsync([new()], cancellation).ConfigureAwait(false) ?? [];
        var rulesByIsOwn = rules.ToLookup(rule => rule.Principal == principal);
        var denials = rules.Where(IsSharedPermission)
            .Select(rule => DenyResource(rule) with { Operation = rule.Operation })
            .Distinct()
            .ToList();
        var lastDenials = denials.FindAll(rule => rule.ResourceType == AclResourceType.Cluster);
        var policies = await admin.ListPoliciesAsync(cancellation).ConfigureAwait(false);
        var isClosedWithoutRule = policies.Count > 0 && !policies.Any(policy => policy.Policy.AllowWithoutRule);
        if (!isClosedWithoutRule)
        {
            denials.AddRange(rulesByIsOwn[true].Select(DenyResource).Except(rulesByIsOwn[false].Select(DenyResource)));
        }

        var own = rulesByIsOwn[true].ToList();
        return new RulePlan(
            [.. own.Except(denials)], [.. denials.Except(lastDenials).Except(own)], [.. lastDenials.Except(own)]);

        AclRule DenyResource(AclRule rule) =>
            new(rule.ResourceType, rule.ResourceName, principal, AclOperation.All, AclPermission.Deny, rule.Pattern);
    }

    private static bool IsSharedPermission(AclRule rule) =>
        rule.Permission == AclPermission.Allow
        && (rule.Principal == AccessRule.Everyone || rule.Principal.StartsWith("Group:", StringComparison.Ordinal));

    private static async Task CreateRulesAsync(AdminClient admin, List<AclRule> rules, CancellationToken cancellation)
    {
        if (rules.Count > 0)
        {
            (await admin.CreateAclsAsync(rules, cancellation).ConfigureAwait(false)).ThrowIfFailed();
        }
    }

    private static async Task DeleteRulesAsync(
        AdminClient admin, IEnumerable<AclRule> rules, CancellationToken cancellation)
    {
        foreach (var rule in rules.OrderBy(AllowsChangingAcls))
        {
            await admin.DeleteRuleAsync(rule, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Counts the unexpired delegation tokens that a principal owns, has requested or may renew.</summary>
    /// <returns>Only the tokens that this client may see; 0 if the cluster refuses to list tokens.</returns>
    private static async Task<int> CountLiveTokensAsync(
        AdminClient admin, string principal, CancellationToken cancellation)
    {
        try
        {
            // Brokers list expired tokens until they are removed.
            var tokens = await admin.DescribeDelegationTokensAsync([principal], cancellation).ConfigureAwait(false);
            var now = TimeProvider.System.GetUtcNow();
            return tokens.Count(token => token.Expires > now);
        }
        catch (ClientException e) when (!e.IsRetriable)
        {
            // Tokens are turned off, or this client may not manage them. Milena and Kafka use different codes for that.
            return 0;
        }
    }

    /// <param name="LastDenials">Those on the cluster, which would stop a user that deletes itself.</param>
    private sealed record RulePlan(List<AclRule> Obsolete, List<AclRule> FirstDenials, List<AclRule> LastDenials);
}
