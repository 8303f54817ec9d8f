using System.Text;
using Milena.Client;
using Milena.Platform;

namespace Milena.Operations.Access;

/// <summary>
/// The resources that access rules apply to: names or prefixes of topics, groups and transactional ids, and the
/// cluster.
/// </summary>
public sealed record AccessScope
{
    private const string Cluster = "kafka-cluster";

    public IReadOnlyList<string> Topics { get; init; } = [];

    public IReadOnlyList<string> Groups { get; init; } = [];

    public IReadOnlyList<string> TransactionalIds { get; init; } = [];

    /// <summary>Whether the names are prefixes.</summary>
    public bool ArePrefixes { get; init; }

    public bool IncludesCluster { get; init; }

    public bool IsEmpty => Topics.Count + Groups.Count + TransactionalIds.Count == 0 && !IncludesCluster;

    /// <summary>Each resource with its pattern type. The wildcard <c>*</c> is always literal, never a prefix.</summary>
    public IEnumerable<(AclResourceType Type, string Name, AclPattern Pattern)> Resources =>
        ToResources(AclResourceType.Topic, Topics)
            .Concat(ToResources(AclResourceType.Group, Groups))
            .Concat(ToResources(AclResourceType.TransactionalId, TransactionalIds))
            .Concat(IncludesCluster ? new[] { (AclResourceType.Cluster, Cluster, AclPattern.Literal) } : []);

    private IEnumerable<(AclResourceType Type, string Name, AclPattern Pattern)> ToResources(
        AclResourceType type, IEnumerable<string> names) =>
        names.Select(name => (type, name, ArePrefixes && name != "*" ? AclPattern.Prefixed : AclPattern.Literal));
}

/// <summary>Builds access rules from a user, the operations as the user types them, and a set of resources.</summary>
public static class AccessGrant
{
    /// <summary>Shorthand for the permissions that a producer needs on its topics and transactional id.</summary>
    public const string Produce = "produce";

    /// <summary>Shorthand for the permissions that a consumer needs on its topics and group.</summary>
    public const string Consume = "consume";

    /// <summary>The operations that a rule can name.</summary>
    public static IReadOnlyList<AclOperation> Operations { get; } =
        [.. Enum.GetValues<AclOperation>().Where(operation => operation > AclOperation.Any)];

    /// <summary>The operation names and shorthands that <see cref="RulesFor"/> accepts.</summary>
    public static IReadOnlyList<string> Words { get; } = [Produce, Consume, .. Operations.Select(WordOf)];

    /// <summary>The principal of a rule. A name without a type gets <c>User:</c>.</summary>
    public static string PrincipalOf(string user) => user.Contains(':') ? user : $"User:{user}";

    /// <summary>Returns an operation's kebab-case name, such as <c>describe-configs</c>.</summary>
    public static string WordOf(AclOperation operation)
    {
        var word = new StringBuilder();
        foreach (var letter in operation.ToString())
        {
            if (char.IsUpper(letter) && word.Length > 0)
            {
                word.Append('-');
            }

            word.Append(char.ToLowerInvariant(letter));
        }

        return word.ToString();
    }

    /// <summary>The rules that allow or deny a user the operations on each of the resources.</summary>
    /// <exception cref="FormatException">
    /// An operation name is unknown, or applies to none of the resources.
    /// </exception>
    public static IReadOnlyList<AclRule> RulesFor(
        string user,
        IEnumerable<string> words,
        AccessScope scope,
        AclPermission permission = AclPermission.Allow,
        string host = "*")
    {
        if (scope.IsEmpty)
        {
            throw new FormatException("An ACL is for something: a topic, a group, a transactional id or the cluster.");
        }

        var rules = new List<AclRule>();
        foreach (var word in words)
        {
            var countBefore = rules.Count;
            foreach (var (type, name, pattern) in scope.Resources)
            {
                rules.AddRange(
                    ExpandOperations(word, type)
                        .Select(
                            operation =>
                                new AclRule(type, name, PrincipalOf(user), operation, permission, pattern, host)));
            }

            if (rules.Count == countBefore)
            {
                var needed = word == Produce ? "a topic or a transactional id" : "a topic or a group";
                throw new FormatException($"'{word}' needs {needed}.");
            }
        }

        return [.. rules.Distinct()];
    }

    private static IEnumerable<AclOperation> ExpandOperations(string word, AclResourceType type) => (word, type) switch
    {
        (Produce, AclResourceType.Topic) => [AclOperation.Write, AclOperation.Create],
        (Produce, AclResourceType.TransactionalId) => [AclOperation.Write],
        (Consume, AclResourceType.Topic or AclResourceType.Group) => [AclOperation.Read],
        (Produce or Consume, _) => [],
        _ => [ParseOperation(word)],
    };

    private static AclOperation ParseOperation(string word)
    {
        var matches = Operations
            .Where(operation =>
                WordOf(operation) == word.ToLowerInvariant()
                    || operation.ToString().Equals(word, StringComparison.OrdinalIgnoreCase))
            .ToList();
        if (matches.Count != 1)
        {
            throw new FormatException(
                $"'{word}' is nothing that can be allowed. There are: {string.Join(", ", Words)}.{Spelling.Suggest(word, Words)}");
        }

        return matches[0];
    }
}
