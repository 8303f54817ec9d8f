namespace Milena.Security.Rules;

/// <summary>The settings of a broker that decide about access together with the rules.</summary>
/// <param name="SuperUsers">Principals in text form that may do everything.</param>
/// <param name="AllowWithoutRule">Whether a resource that no rule matches is open to all.</param>
/// <param name="AuditTopic">Null where nothing is audited.</param>
public sealed record AccessPolicy(IReadOnlyList<string> SuperUsers, bool AllowWithoutRule, string? AuditTopic)
{
    public const string SuperUsersSetting = "super.users";
    public const string AllowWithoutRuleSetting = "allow.everyone.if.no.acl.found";
    public const string AuditTopicSetting = "milena.audit.topic";

    /// <summary>Marks a super user whose account is in a directory or at an identity provider.</summary>
    private const string ExternalType = "External";

    /// <summary>The user directory for group lookups; null if groups come only from tokens.</summary>
    public IUserGroups? Directory { get; init; }

    /// <summary>Null if wildcards and prefixes cover the services' topics like all others.</summary>
    public ProtectedTopics? Protected { get; init; }

    /// <summary>Parses <c>super.users</c>. <c>External:alice</c> stands for the principal <c>User:alice</c>.</summary>
    public static string[] SuperUsersIn(string setting) => Array.ConvertAll(
        SplitSuperUsers(setting),
        entry => Principal.Parse(entry) is { Type: ExternalType } user ? Principal.User(user.Name).ToString() : entry);

    /// <summary>The names in <c>super.users</c> that no account of a directory or identity provider may have.</summary>
    public static IEnumerable<string> ReservedNamesIn(string setting)
    {
        var namesByType = SplitSuperUsers(setting).Select(Principal.Parse)
            .ToLookup(user => user.Type, user => user.Name);
        return namesByType[Principal.UserType].Except(namesByType[ExternalType]);
    }

    /// <summary>Whether this rule by itself allows or denies the operation.</summary>
    public bool Applies(AccessRule rule, Requester client, Operation operation, Resource resource) =>
        new CompiledRules([rule], Directory).Decide(client.Principal, client.Host, operation, resource)
        != AclDecision.NoRule;

    /// <summary>The authorizer of a broker with these settings.</summary>
    /// <param name="rules">Returns the current rules: the same object until they change.</param>
    public IAuthorizer AuthorizerOf(Func<IEnumerable<KeyValuePair<Guid, AccessRule>>> rules) =>
        new DeadLetterAuthorizer(CreateResourceAuthorizer(rules));

    /// <remarks>The separator is a semicolon, because names may contain commas.</remarks>
    private static string[] SplitSuperUsers(string setting) =>
        setting.Split(';', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    /// <summary>Decides for one resource by itself, without the source of a dead-letter topic.</summary>
    private ServiceAuthorizer CreateResourceAuthorizer(Func<IEnumerable<KeyValuePair<Guid, AccessRule>>> rules)
    {
        IAuthorizer authorizer = new RuleAuthorizer(rules, SuperUsers, AllowWithoutRule, Directory);
        if (Protected is { } topics)
        {
            var namingRules = new RuleAuthorizer(rules, superUsers: [], allowWithoutRule: false, Directory)
            {
                Filter = rule => rule.Pattern == RulePattern.Literal && topics.Contains(rule.ResourceName),
            };
            authorizer = new ProtectedTopicAuthorizer(authorizer, namingRules, topics);
        }

        return new ServiceAuthorizer(authorizer, AuditTopic);
    }

    /// <summary>
    /// Makes the same decision as a broker, and gives the reason. For diagnostics only: it is too slow for request
    /// paths. The right to the source of a dead-letter topic is a question of its own.
    /// </summary>
    /// <param name="rules">At least all rules that are in force for the resource and for the cluster.</param>
    public AccessDecision Explain(
        IReadOnlyList<AccessRule> rules, Requester client, Operation operation, Resource resource)
    {
        KeyValuePair<Guid, AccessRule>[] keyedRules = [.. rules.Select(rule => KeyValuePair.Create(Guid.Empty, rule))];
        // The decision comes from the broker's real authorizer, so it always matches the broker. The remaining code
        // only determines the reason.
        var isAllowed = CreateResourceAuthorizer(() => keyedRules)
            .IsAllowed(client.Principal, client.Host, operation, resource);
        var isAllowedByRules = new RuleAuthorizer(() => keyedRules, superUsers: [], AllowWithoutRule, Directory)
            .IsAllowed(client.Principal, client.Host, operation, resource);
        var permission = isAllowed ? RulePermission.Allow : RulePermission.Deny;
        var decidingRules = rules
            .Where(rule => Applies(rule, client, operation, resource) && rule.Permission == permission)
            .ToList();
        var isSuperUser = new RuleAuthorizer(() => keyedRules, SuperUsers, AllowWithoutRule, Directory)
            .IsSuperUser(client.Principal);
        if (isAllowed && isSuperUser)
        {
            return new(IsAllowed: true, AccessReason.SuperUser, []);
        }

        if (isAllowed && !isAllowedByRules)
        {
            return new(IsAllowed: true, AccessReason.Service, []);
        }

        if (!isAllowed && isAllowedByRules)
        {
            var writesAudit = operation == Operation.Write && resource.Name == AuditTopic;
            return new(IsAllowed: false, writesAudit ? AccessReason.AuditTopic : AccessReason.ProtectedTopic, []);
        }

        var reason = decidingRules.Count > 0 ? AccessReason.Rule : AccessReason.NoRule;
        return new(isAllowed, reason, decidingRules);
    }
}

/// <summary>Why an operation is allowed or refused.</summary>
public enum AccessReason
{
    /// <summary>Rules allow it, or deny it.</summary>
    Rule,

    /// <summary>
    /// No rule applies. The operation is allowed only on a resource without any rule, and only if the settings say so.
    /// </summary>
    NoRule,
    SuperUser,

    /// <summary>It is one of the fixed rights of a service.</summary>
    Service,

    /// <summary>Only brokers may write to the audit topic.</summary>
    AuditTopic,

    /// <summary>The topic is one of the <see cref="ProtectedTopics"/>, and no ACL has its whole name.</summary>
    ProtectedTopic,
}

/// <param name="Ground">The reason for the decision.</param>
/// <param name="Rules">The deciding rules; empty unless the reason is <see cref="AccessReason.Rule"/>.</param>
public sealed record AccessDecision(bool IsAllowed, AccessReason Ground, IReadOnlyList<AccessRule> Rules);
