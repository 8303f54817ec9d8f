using Milena.Client;
using Milena.Security.Rules;

namespace Milena.Operations.Access;

/// <summary>A request to check whether a client may consume from or produce to a topic.</summary>
/// <param name="User">A login name or a full principal.</param>
public sealed record AccessQuery(string User, bool Produces, string Topic)
{
    /// <summary>The client's IP address; null for an address that no rule names.</summary>
    public string? Host { get; init; }

    /// <summary>The user groups in the client's token. Directory groups are read from the broker instead.</summary>
    public IReadOnlyList<string> MemberOf { get; init; } = [];

    /// <summary>The group of a consumer, or the one for which a transactional producer commits offsets.</summary>
    public string? Group { get; init; }

    public string? TransactionalId { get; init; }

    /// <summary>Where the produced records are delivered; null unless they go to a schedule topic.</summary>
    internal string? ScheduleTarget { get; init; }

    /// <summary>The topic whose dead letters are consumed; null unless this is a default dead-letter topic.</summary>
    internal string? DeadLetterSource => Produces ? null : DefaultDeadLetterTopics.FindSource(Topic);

    /// <summary>
    /// The rights that the client needs, each as the rule that would grant it. It also needs Describe on each of these
    /// resources, except on the <see cref="ScheduleTarget"/> and the <see cref="DeadLetterSource"/>.
    /// </summary>
    internal IEnumerable<AclRule> Needs =>
        new (AclResourceType Type, string? Name, AclOperation Operation)[]
        {
            (AclResourceType.Topic, Topic, Produces ? AclOperation.Write : AclOperation.Read),
            (AclResourceType.Topic, ScheduleTarget, AclOperation.Write),
            (AclResourceType.Topic, DeadLetterSource, AclOperation.Read),
            (AclResourceType.Group, Group, AclOperation.Read),
            (AclResourceType.TransactionalId, TransactionalId, AclOperation.Write),
        }
        .Where(need => need.Name is not null)
        .Select(need => new AclRule(need.Type, need.Name!, AccessGrant.PrincipalOf(User), need.Operation));

    /// <summary>The <see cref="Needs"/>, each followed by the Describe that goes with it.</summary>
    internal IEnumerable<AclRule> NeedsWithDescribe => Needs.SelectMany(AddDescribe);

    private AclRule[] AddDescribe(AclRule need)
    {
        var isOnOtherTopic = need.ResourceType == AclResourceType.Topic && need.ResourceName != Topic;
        return isOnOtherTopic ? [need] : [need, need with { Operation = AclOperation.Describe }];
    }
}

/// <summary>One right that a client needs, and whether it has it.</summary>
/// <param name="Right">Such as <c>read on the topic 'orders'</c>.</param>
/// <param name="Reason">Sentences that name the rule that decides, or say that there is none.</param>
public sealed record AccessCheck(string Right, bool IsAllowed, string Reason);

/// <summary>A step that gives a client a right: a rule to delete, or one to add.</summary>
public sealed record AccessFix(AclRule Rule)
{
    public bool Deletes => Rule.Permission == AclPermission.Deny;

    public string Command => Deletes ? RuleText.CommandToDelete(Rule) : RuleText.CommandToAdd(Rule);
}

/// <param name="Summary">The response in one sentence.</param>
/// <param name="Fixes">
/// The ACL changes that together grant access. Empty if access is already allowed, or ACL changes are not the remedy.
/// </param>
/// <param name="Notes">What else could change the response.</param>
public sealed record AccessResult(
    bool IsAllowed,
    string Summary,
    IReadOnlyList<AccessCheck> Checks,
    IReadOnlyList<AccessFix> Fixes,
    IReadOnlyList<string> Notes);
