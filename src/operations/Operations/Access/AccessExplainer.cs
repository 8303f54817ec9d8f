using System.Net;
using Milena.Client;
using Milena.Model;
using Milena.Security;
using Milena.Security.Rules;

namespace Milena.Operations.Access;

/// <summary>
/// Serves an <see cref="AccessQuery"/>. A broker decides, and this class finds the reasons and the fixes by running the
/// brokers' authorizer on the cluster's rules and settings. That result also stands in where no broker tells its own.
/// </summary>
public sealed class AccessExplainer
{
    private static readonly AccessPolicy AclsOnlyPolicy = new([], AllowWithoutRule: false, AuditTopic: null);

    private readonly AccessQuery _query;
    private readonly IReadOnlyList<AclRule> _rules;
    private readonly AccessPolicy _policy;
    private readonly Requester _client;

    /// <param name="rules">All rules of the cluster.</param>
    private AccessExplainer(AccessQuery query, IReadOnlyList<AclRule> rules, AccessPolicy policy)
    {
        _query = query;
        _rules = rules;
        _policy = policy;
        _client = new Requester(ParsePrincipal(query), query.Host ?? "");
    }

    /// <summary>
    /// Whether the broker has a user directory configured, but cannot read the user's groups from it.
    /// </summary>
    private bool IsDirectoryUnreachable => _policy.Directory is GroupsReport { Groups: null } or { IsOutdated: true };

    /// <summary>The user's groups as principals.</summary>
    private IEnumerable<string> Memberships =>
        _client.Principal.Groups.Union(_policy.Directory?.Of(_client.Principal.Name) ?? [])
            .Select(group => $"{Principal.GroupType}:{group}");

    private bool IsAllowed => Decisions.All(decision => decision.Decision.IsAllowed);

    /// <summary>
    /// The decision for each required permission. Describe is included only if an ACL denies it, because the other
    /// permissions imply it.
    /// </summary>
    private IEnumerable<(AclRule Need, AccessDecision Decision)> Decisions =>
        _query.NeedsWithDescribe
            .Select(need => (Need: need, Decision: Decide(need, _rules)))
            .Where(
                entry => entry.Need.Operation != AclOperation.Describe
                    || entry.Decision is { IsAllowed: false, Ground: AccessReason.Rule });

    /// <exception cref="FormatException">The host is not an IP address.</exception>
    /// <exception cref="ClientException">The caller is not authorized to describe the cluster.</exception>
    public static async Task<AccessResult> RequestAsync(
        AdminClient admin, AccessQuery query, CancellationToken cancellation = default)
    {
        if (query.Host is { } host)
        {
            if (!RuleText.IsAddress(host))
            {
                throw new FormatException(
                    $"'{host}' is no IP address. Brokers know a client by its address, such as 10.0.0.7, not by a name.");
            }

            query = query with { Host = NormalizeAddress(IPAddress.Parse(host)) };
        }

        if (await admin.FindRulesAsync([new()], cancellation).ConfigureAwait(false) is not { } rules)
        {
            return new(
                IsAllowed: true,
                FormatSummary(query, isAllowed: true),
                Checks: [],
                Fixes: [],
                ["The cluster has no authorizer, so every client may do everything."]);
        }

        var client = new Requester(ParsePrincipal(query), query.Host ?? "");
        var brokers = await BrokerVerdict.ReadAllAsync(admin, query, client, cancellation).ConfigureAwait(false);
        var first = brokers.Count > 0 ? brokers[0] : null;
        if (query.Produces)
        {
            var target = await FindScheduleTargetAsync(admin, first, query.Topic, cancellation).ConfigureAwait(false);
            query = query with { ScheduleTarget = target };
        }

        var explainer = new AccessExplainer(query, rules, first?.Policy ?? AclsOnlyPolicy);
        var result = explainer.ExplainDecision(first?.IsAllowed);
        var notes = result.Notes.ToList();
        foreach (var other in brokers.Skip(1))
        {
            var isAllowedThere = other.IsAllowed ?? new AccessExplainer(query, rules, other.Policy).IsAllowed;
            if (isAllowedThere != result.IsAllowed)
            {
                var ending = other.Policy.Directory is null ? "." : ", and check that both reach the directory.";
                notes.Add(
                    $"Broker {other.Broker} responds differently from broker {first!.Broker}: give all brokers the same settings{ending}");
            }
        }

        if (first is null)
        {
            notes.Add(
                $"The brokers do not show you {AccessPolicy.SuperUsersSetting} and {AccessPolicy.AllowWithoutRuleSetting}, "
                    + "which can allow more than the ACLs. Neither do they show the groups of a directory.");
            result = result with { Summary = $"By the ACLs alone, {result.Summary}" };
        }

        var user = explainer._client.Principal;
        var isNamedUser = user.Type == "User" && user != Principal.Anonymous;
        if (!result.IsAllowed && isNamedUser && !explainer.Memberships.Any())
        {
            var users = await admin.DescribeScramUsersAsync(cancellation).ConfigureAwait(false);
            if (users.Count > 0 && !users.ContainsKey(user.Name))
            {
                notes.Add(
                    $"No user '{user.Name}' has a password in the cluster. Check the name, unless the client authenticates in another way.");
            }
        }

        return result with { Notes = notes };
    }

    private static Principal ParsePrincipal(AccessQuery query) =>
        Principal.Parse(AccessGrant.PrincipalOf(query.User)).In(query.MemberOf);

    /// <returns>Null unless this is a schedule topic, or if the caller may not see that.</returns>
    private static async Task<string?> FindScheduleTargetAsync(
        AdminClient admin, BrokerVerdict? broker, string topic, CancellationToken cancellation)
    {
        if (broker?.ScheduleTargets is { } targets)
        {
            return targets.GetValueOrDefault(topic);
        }

        var topics = await admin.DescribeTopicsAsync(
            [topic], includeAuthorizedOperations: true, cancellation: cancellation).ConfigureAwait(false);
        var operations = topics.Values.GetValueOrDefault(topic)?.AuthorizedOperations;
        if (operations?.Contains(AclOperation.DescribeConfigs) != true)
        {
            return null;
        }

        var resource = ConfigResource.Topic(topic);
        var described = await admin.DescribeConfigsAsync(
            [resource], [Schedules.TargetSetting], cancellation: cancellation).ConfigureAwait(false);
        var target = described.Values.GetValueOrDefault(resource)?.GetValueOrDefault(Schedules.TargetSetting)?.Value;
        return string.IsNullOrEmpty(target) ? null : target;
    }

    private static bool IsForGroup(string principal) => Principal.Parse(principal).Type == Principal.GroupType;

    private static string NormalizeAddress(IPAddress address) =>
        (address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address).ToString();

    private static string FormatSummary(AccessQuery query, bool isAllowed)
    {
        var host = query.Host is null ? "" : $" at {query.Host}";
        var negation = isAllowed ? "" : " not";
        var action = query.Produces ? "produce to" : "consume from";
        var summary = $"{AccessGrant.PrincipalOf(query.User)}{host} may{negation} {action} the topic '{query.Topic}'";
        if (query.Group is not null)
        {
            summary += $" with the group '{query.Group}'";
        }

        if (query.TransactionalId is not null)
        {
            summary += $" under the transactional id '{query.TransactionalId}'";
        }

        return summary + ".";
    }

    // The casts are safe because both the client's and the broker's enums use Kafka's protocol values.
    private static AccessRule ToBrokerRule(AclRule rule) => new(
        (ResourceType)rule.ResourceType, rule.ResourceName, (RulePattern)rule.Pattern, rule.Principal, rule.Host,
        (Operation)rule.Operation,
        (RulePermission)rule.Permission);

    private static AclRule ToClientRule(AccessRule rule) => new(
        (AclResourceType)rule.ResourceType, rule.ResourceName, rule.Principal, (AclOperation)rule.Operation,
        (AclPermission)rule.Permission,
        (AclPattern)rule.Pattern, rule.Host);

    private static Resource ToResource(AclRule need) => new((ResourceType)need.ResourceType, need.ResourceName);

    /// <summary>
    /// Matches all ACLs that cover the resource: any principal and host (null), operation and permission (1).
    /// </summary>
    private static RuleFilter CreateMatchFilter(AclRule need) =>
        new((sbyte)need.ResourceType, need.ResourceName, (sbyte)AclPattern.Match, null, null, 1, 1);

    private static string FormatRules(IEnumerable<AccessRule> rules) =>
        string.Join("; ", rules.Select(rule => RuleText.Of(ToClientRule(rule))));

    /// <param name="isAllowedByBroker">Null if no broker has told its decision.</param>
    private AccessResult ExplainDecision(bool? isAllowedByBroker)
    {
        var result = ExplainAccess();
        if (isAllowedByBroker is not { } isAllowed || isAllowed == result.IsAllowed)
        {
            return result;
        }

        return new AccessResult(
            isAllowed,
            FormatSummary(_query, isAllowed),
            Checks: [],
            Fixes: [],
            ["The ACLs do not explain the broker's decision. It follows a built-in rule, such as a service's own permissions, "
                + "or has not applied the latest ACLs yet."]);
    }

    private AccessResult ExplainAccess()
    {
        var decisions = Decisions.ToList();
        var isAllowed = decisions.TrueForAll(decision => decision.Decision.IsAllowed);

        // If ACLs name groups and the directory is unreachable, the directory needs the fix, not the ACLs.
        var needsDirectory = IsDirectoryUnreachable && _rules.Any(rule => IsForGroup(rule.Principal));
        var fixes = needsDirectory ? [] : SuggestFixes(decisions);
        var checks = decisions.Select(decision => new AccessCheck(
            $"{AccessGrant.WordOf(decision.Need.Operation)} on {RuleText.ResourceOf(decision.Need)}",
            decision.Decision.IsAllowed,
            DescribeDecision(decision.Need, decision.Decision)));
        return new AccessResult(
            isAllowed, FormatSummary(_query, isAllowed), [.. checks], fixes, [.. CreateNotes(isAllowed, fixes)]);
    }

    private AccessDecision Decide(AclRule need, IEnumerable<AclRule> rules)
    {
        var resourceFilter = CreateMatchFilter(need);
        return _policy.Explain(
            [
                .. rules.Select(ToBrokerRule)
                    .Where(rule => resourceFilter.Takes(rule) || rule.ResourceType == ResourceType.Cluster),
            ],
            _client,
            (Operation)need.Operation,
            ToResource(need));
    }

    private string DescribeDecision(AclRule need, AccessDecision decision) => decision switch
    {
        { Ground: AccessReason.SuperUser } =>
            $"{Memberships.Prepend(need.Principal).First(_policy.SuperUsers.Contains)} is one of {AccessPolicy.SuperUsersSetting}, "
            + "which may do everything.",
        { Ground: AccessReason.Service } => "The service has this permission without an ACL.",
        { Ground: AccessReason.AuditTopic } =>
            "This is the audit topic. Only brokers may write to it, whatever ACLs for topics allow.",
        { Ground: AccessReason.ProtectedTopic } =>
            "A service keeps its state in this topic. Only an ACL with its whole name counts, and no wildcard or prefix.",
        { Ground: AccessReason.Rule, IsAllowed: true } => $"An ACL allows it: {FormatRules(decision.Rules)}.",
        { Ground: AccessReason.Rule } => $"An ACL denies it, whatever others allow: {FormatRules(decision.Rules)}.",
        { IsAllowed: true } => $"No ACL is for this {RuleText.WordOf(need.ResourceType)}, and {AccessPolicy.AllowWithoutRuleSetting} is true.",
        _ when Decide(need, [.. _rules, need]) is { Ground: AccessReason.AuditTopic } decisionWithAcl =>
            DescribeDecision(need, decisionWithAcl),
        _ => string.Join(' ', DescribeNearMisses(need).Prepend("No ACL allows it.")),
    };

    /// <summary>
    /// Describes ACLs that would grant the permission but for a likely mistake in host, case or wildcard.
    /// </summary>
    private IEnumerable<string> DescribeNearMisses(AclRule need)
    {
        foreach (var rule in _rules.Where(
            rule => rule.Permission == AclPermission.Allow && rule.ResourceType == need.ResourceType))
        {
            // All likely mistakes are corrected, and the last one found is reported.
            var corrected = rule;
            string? mistake = null;
            if (rule.Host != "*")
            {
                corrected = corrected with { Host = "*" };
                mistake = "it is for that host only.";
            }

            if (rule.Principal != need.Principal
                && rule.Principal.Equals(need.Principal, StringComparison.OrdinalIgnoreCase))
            {
                corrected = corrected with { Principal = need.Principal };
                mistake = "capital and small letters differ.";
            }

            if (rule.ResourceName is [_, .., '*'])
            {
                corrected = corrected with { ResourceName = rule.ResourceName[..^1], Pattern = AclPattern.Prefixed };
                mistake = "its * is no wildcard.";
            }

            if (mistake is not null
                && _policy.Applies(ToBrokerRule(corrected), _client, (Operation)need.Operation, ToResource(need)))
            {
                yield return $"The ACL \"{RuleText.Of(rule)}\" does not apply: {mistake}";
            }
        }
    }

    private List<AccessFix> SuggestFixes(List<(AclRule Need, AccessDecision Decision)> decisions)
    {
        var denying = decisions.Where(decision => !decision.Decision.IsAllowed)
            .SelectMany(decision => decision.Decision.Rules)
            .Select(ToClientRule)
            .Distinct().ToList();
        // Removing the Deny ACLs may not be enough: the client may also need an Allow ACL.
        var remainingRules = _rules.Except(denying).ToList();
        // If the user's ACLs are restricted to hosts, restrict the suggested ACLs too.
        var isBoundToHosts = remainingRules.Exists(
            rule => rule is { Permission: AclPermission.Allow, Host: not "*" }
                && rule.Principal == $"{_client.Principal}");
        var missing = _query.Needs.Where(need => !Decide(need, remainingRules).IsAllowed)
            .Select(need => isBoundToHosts && _query.Host is { } host ? need with { Host = host } : need)
            .ToList();
        if (!missing.TrueForAll(need => Decide(need, [.. remainingRules, need]).IsAllowed))
        {
            return [];
        }

        return [.. denying.Concat(missing).Select(rule => new AccessFix(rule))];
    }

    private static bool IsBroadRule(AclRule rule) =>
        IsForGroup(rule.Principal)
        || rule is { Principal: AccessRule.Everyone } or { ResourceName: AccessRule.Any }
            or { Pattern: AclPattern.Prefixed };

    private bool MayApplyToClient(AclRule rule) =>
        rule.Principal == AccessRule.Everyone || rule.Principal == $"{_client.Principal}" || IsForGroup(rule.Principal);

    private bool IsAllowedAsMember(string group)
    {
        var query = _query with { MemberOf = [.. _query.MemberOf, Principal.Parse(group).Name] };
        return new AccessExplainer(query, _rules, _policy).IsAllowed;
    }

    private IEnumerable<string> CreateNotes(bool isAllowed, List<AccessFix> fixes)
    {
        foreach (var rule in fixes.Where(fix => fix.Deletes).Select(fix => fix.Rule).Where(IsBroadRule))
        {
            yield return $"The ACL \"{RuleText.Of(rule)}\" holds for more than this request. Deleting it lifts all that it denies.";
        }

        foreach (var note in CreateGroupNotes(isAllowed))
        {
            yield return note;
        }

        if (_query.ScheduleTarget is { } target)
        {
            yield return $"'{_query.Topic}' is a schedule topic, so its producers also need write on its target '{target}'.";
        }

        if (_query is { Produces: false, Group: null })
        {
            yield return "A consumer in a group also needs read on that group. Name the group to check this too.";
        }

        if (_query.Host is not null)
        {
            yield break;
        }

        var hosts = _rules
            .Where(rule => RuleText.IsAddress(rule.Host) && MayApplyToClient(rule))
            .Select(rule => rule.Host)
            .Distinct()
            .Where(host => new AccessExplainer(_query with { Host = host }, _rules, _policy).IsAllowed != isAllowed)
            .ToList();
        if (hosts.Count > 0)
        {
            yield return $"From {string.Join(", ", hosts)} the client may{(isAllowed ? " not" : "")}. Name its host to see why.";
        }
    }

    private IEnumerable<string> CreateGroupNotes(bool isAllowed)
    {
        if (IsDirectoryUnreachable)
        {
            var denied = _policy.Directory is GroupsReport { Groups: null } ? "all users" : "its last known members";
            yield return "The broker cannot read its directory; its log says why. Until it can, no group of the directory gives a permission, "
                + $"and ACLs that deny a group hold for {denied}.";
        }

        if (Memberships.Any())
        {
            yield return $"{_client.Principal} is a member of {string.Join(", ", Memberships)}.";
        }

        // The groups in the client's token are not known here, so list the groups that would change the result.
        var decisiveGroups = _rules.Where(
            rule => _query.Needs.Any(need => CreateMatchFilter(need).Takes(ToBrokerRule(rule))))
            .Select(rule => rule.Principal)
            .Union(_policy.SuperUsers)
            .Where(IsForGroup)
            .Where(group => IsAllowedAsMember(group) != isAllowed)
            .ToList();
        if (decisiveGroups.Count > 0)
        {
            yield return $"As a member of {string.Join(" or ", decisiveGroups)}, by its token or in a directory, the client may{(isAllowed ? " not" : "")}.";
        }
    }
}
